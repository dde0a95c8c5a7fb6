#include <stdio.h>
#include <stdlib.h>

#include "deploy/program/ctl/ctl_restore.h"
#include "deploy/program/local_time.h"
#include "proto/base/explain.h"
#include "proto/base/scope.h"
#include "proto/rpc/socket.h"
#include "storage/backup/backup_chains.h"
#include "storage/directory/nodes.h"
#include "storage/node/node_dir.h"
#include "deploy/program/ctl/ctl.h"

#define PREFIX_DEFAULT "Restored"
#define TMP_DEFAULT "/var/tmp"
#define PROBE_MS 2000

static bool parse_until(const char *text, uint64_t *out)
{
    *out = BACKUP_NOW;
    if (text == NULL) {
        return true;
    }
    if (!old_time_option("restore: --until", text, out)) {
        return false;
    }
    *out += *out % 1000 == 0 ? 999 : 0; /* a time without milliseconds means the end of its second */
    return true;
}

static bool parse_nodes(const char *text, uint32_t *out)
{
    uint64_t n = 0;
    if (text != NULL && (slice_u64(slice_str(text), &n) != OK || n == 0 || n > DIR_NODES_LIVE_MAX)) {
        return false;
    }
    *out = (uint32_t)n;
    return true;
}

static const char *tmp_default(void)
{
    const char *tmp = getenv("TMPDIR");
    if (tmp != NULL && tmp[0] != '\0') {
        return tmp;
    }
    return TMP_DEFAULT;
}

/* Of a folder of chains, loads the newest that began by the time wanted. a->from becomes its path. An older chain may
 * lack a week of mail, so only the operator chooses one in place of a damaged one. A restore to a time reads only a
 * part of the chain, and checks what it reads. */
static enum err chain_load(const struct backup_chains *chains, struct restore_asked *a,
                           char path[BACKUP_PATH_BYTES_MAX], struct backup_set *out, struct buf *why)
{
    size_t i = 0;
    while (i < chains->n && chains->began_s[i] > a->until_ms / 1000) {
        i++;
    }
    buf_reset(why);
    if (i == chains->n) {
        return EXPLAIN(why, ERR_NOTFOUND, "%s: none of its chains is old enough", chains->folder);
    }
    enum err e = a->until_ms == BACKUP_NOW ? backup_chain_verify(chains->folder, chains->began_s[i], why) : OK;
    if (e != OK) {
        return EXPLAIN(why, e, ". Give --until a time before the damage, or --from the directory of an older chain");
    }
    a->from = backup_chain_path(chains->folder, chains->began_s[i], path);
    printf("%s: restoring this chain\n", a->from);
    fflush(stdout);
    return backup_dir_load(a->from, out, why);
}

static enum err set_load(struct restore_asked *a, char path[BACKUP_PATH_BYTES_MAX], struct backup_set *out,
                         struct buf *why)
{
    struct backup_chains chains;
    SCOPED_BUF(quiet, 8192);
    enum err e = backup_dir_load(a->from, out, why);
    if (e != ERR_NOTFOUND || backup_chains_list(a->from, &chains, &quiet) != OK || chains.n == 0) {
        return e;
    }
    return chain_load(&chains, a, path, out, why);
}

static bool node_runs_in(const char *data_dir)
{
    char url[BACKUP_PATH_BYTES_MAX];
    struct node_identity id;
    int fd;
    SCOPED_BUF(quiet, 8192);
    snprintf(url, sizeof(url), "ipc://%s/ctl.sock", data_dir);
    if (node_dir_read(data_dir, &id, &quiet) != OK || rpc_socket_connect(url, NULL, PROBE_MS, -1, &fd) != 0) {
        return false;
    }
    rpc_socket_close(fd);
    return true;
}

static bool has_running_options(const struct restore_asked *a)
{
    return a->afresh || a->force || a->nodes != 0;
}

/* A directory that is named beside --node is the one to be filled. */
static bool is_into_running(const struct verb *v, const struct restore_asked *a)
{
    if (has_running_options(a) || (ctl_of(v)->by_url && !ctl_of(v)->by_data)) {
        return true;
    }
    return node_runs_in(ctl_of(v)->data_dir);
}

static int restore_from(struct verb *v, const struct backup_set *set, const struct restore_asked *a)
{
    if (a->account != NULL) {
        return ctl_restore_account(v, set, a);
    }
    if (is_into_running(v, a)) {
        return ctl_restore_running(v, set, a);
    }
    return ctl_restore_cluster(v, set, a);
}

static int restore_start(struct verb *v, struct restore_asked asked)
{
    char path[BACKUP_PATH_BYTES_MAX];
    struct backup_set set;
    const struct restore_asked *a = &asked;
    SCOPED_BUF(why, 8192);
    enum err e = set_load(&asked, path, &set, &why);
    if (e != OK) {
        struct slice w = buf_slice(&why);
        fprintf(stderr, "pillarbox ctl: restore: %.*s\n", (int)w.n, (const char *)w.p);
        return 1;
    }
    int rc = restore_from(v, &set, a);
    backup_set_fini(&set);
    return rc;
}

static int restore_run(struct verb *v, int argc, char **argv)
{
    struct restore_asked a = {.from = ctl_option(&argc, argv, "--from"),
                              .account = ctl_option(&argc, argv, "--account"),
                              .mailbox = ctl_option(&argc, argv, "--mailbox"),
                              .to = ctl_option(&argc, argv, "--to"),
                              .prefix = ctl_option(&argc, argv, "--prefix"),
                              .tmp = ctl_option(&argc, argv, "--tmp"),
                              .afresh = ctl_flag(&argc, argv, "--afresh"),
                              .force = ctl_flag(&argc, argv, "--force")};
    const char *nodes = ctl_option(&argc, argv, "--nodes");
    const char *until = ctl_option(&argc, argv, "--until");
    bool of_account = a.mailbox != NULL || a.to != NULL || a.prefix != NULL || a.tmp != NULL;
    if (argc != 0 || a.from == NULL || !parse_nodes(nodes, &a.nodes) ||
        (a.account == NULL ? of_account : has_running_options(&a))) {
        return CTL_USAGE;
    }
    if (!parse_until(until, &a.until_ms)) {
        return 1;
    }
    if (a.to == NULL) {
        a.to = a.account;
    }
    if (a.prefix == NULL) {
        a.prefix = PREFIX_DEFAULT;
    }
    if (a.tmp == NULL) {
        a.tmp = tmp_default();
    }
    return restore_start(v, a);
}

CTL_CMD(restore) = {
    .name = "restore",
    .old_args = "--from DIR [--until TIME] [--nodes N] [--afresh] [--force] "
                "[--account NAME [--mailbox NAME] [--to NAME] [--prefix FOLDER] [--tmp DIR]]",
    .help = "restore a backup, or the newest of `backup rotate`: into a running empty cluster, as a new cluster's "
            "first node into an empty --data DIR, or one account's mail into the running cluster, below the folder "
            "Restored",
    .old_run = restore_run,
};
