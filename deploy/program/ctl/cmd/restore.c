#include <stdio.h>
#include <stdlib.h>

#include "deploy/program/ctl/ctl_restore.h"
#include "deploy/program/ctl/ctl_time.h"
#include "proto/base/explain.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_chains.h"

#define PREFIX_DEFAULT "Restored"
#define TMP_DEFAULT "/var/tmp"

static bool parse_until(const char *text, uint64_t *out)
{
    *out = BACKUP_NOW;
    if (text == NULL) {
        return true;
    }
    if (!ctl_time_option("restore: --until", text, out)) {
        return false;
    }
    *out += *out % 1000 == 0 ? 999 : 0; /* a time without milliseconds means the end of its second */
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

static enum err backup_load(struct restore_asked *a, char path[BACKUP_PATH_BYTES_MAX], struct backup_set *out,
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

static int restore_start(struct ctl *c, struct restore_asked asked)
{
    char path[BACKUP_PATH_BYTES_MAX];
    struct backup_set set;
    const struct restore_asked *a = &asked;
    SCOPED_BUF(why, 8192);
    enum err e = backup_load(&asked, path, &set, &why);
    if (e != OK) {
        struct slice w = buf_slice(&why);
        fprintf(stderr, "pillarbox ctl: restore: %.*s\n", (int)w.n, (const char *)w.p);
        return 1;
    }
    int rc = a->account == NULL ? ctl_restore_cluster(c, &set, a) : ctl_restore_account(c, &set, a);
    backup_set_fini(&set);
    return rc;
}

static int restore_run(struct ctl *c, int argc, char **argv)
{
    struct restore_asked a = {.from = ctl_option(&argc, argv, "--from"),
                              .account = ctl_option(&argc, argv, "--account"),
                              .mailbox = ctl_option(&argc, argv, "--mailbox"),
                              .to = ctl_option(&argc, argv, "--to"),
                              .prefix = ctl_option(&argc, argv, "--prefix"),
                              .tmp = ctl_option(&argc, argv, "--tmp")};
    const char *until = ctl_option(&argc, argv, "--until");
    bool of_account = a.mailbox != NULL || a.to != NULL || a.prefix != NULL || a.tmp != NULL;
    if (argc != 0 || a.from == NULL || (a.account == NULL && of_account)) {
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
    return restore_start(c, a);
}

CTL_CMD(restore) = {
    .name = "restore",
    .args = "--from DIR [--until TIME] [--account NAME [--mailbox NAME] [--to NAME] [--prefix FOLDER] [--tmp DIR]]",
    .help = "restore a backup, or the newest of `backup rotate`: as a new cluster's first node into an empty --data "
            "DIR, or one account's mail into the "
            "running cluster, below the folder Restored",
    .run = restore_run,
};
