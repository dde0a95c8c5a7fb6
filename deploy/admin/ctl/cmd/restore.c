#include <stdio.h>
#include <stdlib.h>

#include "deploy/admin/backup/backup.h"
#include "deploy/admin/backup/lacks.h"
#include "deploy/admin/backup/place_owner.h"
#include "deploy/admin/backup/restore/restore.h"
#include "deploy/admin/backup/restore/standby_site.h"
#include "deploy/admin/ctl/ctl.h"
#include "deploy/admin/ctl/ctl_archive.h"
#include "deploy/admin/ctl/ctl_place.h"
#include "deploy/config/config.h"
#include "deploy/config/local_time.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/scope.h"
#include "proto/rpc/transport/socket.h"
#include "storage/backup/backup_verify.h"
#include "storage/backup/restore/backup_damaged.h"
#include "storage/directory/nodes.h"
#include "storage/node/local/node_dir.h"

#define TMP_DEFAULT "/var/tmp"
#define PROBE_MS 2000

static enum err until_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out_ms)
{
    SCOPED_BUF(why, 8192);
    if (local_time_parse(text, clock_wall_ms(clock_system()), out_ms, &why) != OK) {
        return verb_fail(v, ERR_INVAL, p->name, "--until: %.*s", (int)why.len, (const char *)buf_slice(&why).p);
    }
    *out_ms += *out_ms % 1000 == 0 ? 999 : 0; /* a time without milliseconds means the end of its second */
    return OK;
}

static const struct verb_param restore_params[] = {
    {"from", PARAM_TEXT, PARAM_OPTION | PARAM_REQUIRED,
     "Directory or bucket URL of a single backup, or of the location that `backup rotate` writes to.", .label = "DIR"},
    {"until", PARAM_TIME, PARAM_OPTION, "Restore the state as it was at this time.", .label = "TIME",
     .check = until_check},
    {"nodes", PARAM_NUMBER, PARAM_OPTION, "Wait until the running cluster has this many nodes before restoring.",
     .label = "N", .min = 1, .max = DIR_NODES_LIVE_MAX},
    {"afresh", PARAM_FLAG, PARAM_OPTION, "Discard an unfinished restore of another backup or point in time."},
    {"force", PARAM_FLAG, PARAM_OPTION,
     "Restore even if the backup seems too large for the cluster. With --damaged, also use message bodies that cannot "
     "be confirmed to match the damaged ones."},
    {"follow", PARAM_FLAG, PARAM_OPTION, "Make the running cluster a standby site, which loads each new backup run.",
     .excludes = "until|damaged|account"},
    {"once", PARAM_FLAG, PARAM_OPTION, "Exit as soon as the standby site has loaded the latest backup run.",
     .needs = "follow"},
    {"lag_max", PARAM_DURATION, PARAM_OPTION,
     "How far the standby site may lag behind the primary site before an alert fires.", .label = "TIME",
     .otherwise = "5min", .needs = "follow"},
    {"damaged", PARAM_FLAG, PARAM_OPTION, "Restore only the data that is damaged in the running cluster, in place.",
     .excludes = "until|nodes|afresh|account"},
    {"account", PARAM_USER, PARAM_OPTION, "Restore only this user's mail.", .label = "NAME",
     .excludes = "nodes|afresh|force"},
    {"mailbox", PARAM_TEXT, PARAM_OPTION, "Restore only this folder of the user.", .label = "NAME", .needs = "account"},
    {"to", PARAM_USER, PARAM_OPTION, "User who receives the restored mail, if that is not the user in --account.",
     .label = "NAME", .needs = "account"},
    {"prefix", PARAM_TEXT, PARAM_OPTION, "Folder under which the mail is restored.", .label = "FOLDER",
     .otherwise = "Restored", .needs = "account"},
    {"tmp", PARAM_TEXT, PARAM_OPTION,
     "Temporary directory in which the account, or a shard with damaged rows, is rebuilt.", .label = "DIR",
     .needs = "account|damaged"},
    {NULL},
};

static const char *tmp_default(void)
{
    const char *tmp = getenv("TMPDIR");
    if (tmp != NULL && tmp[0] != '\0') {
        return tmp;
    }
    return TMP_DEFAULT;
}

/* An older chain may lack a week of mail, so only the operator chooses one in place of a damaged one. Each restore
 * checks what it reads. A chain in a folder is verified beforehand too, unless only a part of it is read. */
static enum err chain_load(const struct restore_asked *a, uint64_t chain, struct backup_set *out, struct buf *why)
{
    struct backup_verified verified = {0}; /* the restore tells of broken rows */
    enum err e = place_load(a->place, chain, a->until_ms, out, why);
    if (e == OK && a->until_ms == BACKUP_NOW && a->place->kind == PLACE_FOLDER) {
        e = backup_verify_from(a->from, out, 0, &verified, why);
    }
    if (a->until_ms == BACKUP_NOW && (e == ERR_CORRUPT || e == ERR_NOTFOUND || e == ERR_IO || e == ERR_UNSUPPORTED)) {
        return EXPLAIN(why, e,
                       ". Use --until to restore to a time before the backup was damaged, or name the directory of an "
                       "older backup chain in --from");
    }
    if (e == ERR_AUTH) {
        return EXPLAIN(why, e,
                       ". If a test copy of the cluster has written this backup chain, name another chain in --from");
    }
    return e;
}

/* Replaces *io by that chain if it covers the time. ERR_STALE: its full backup is unfinished. ERR_INVAL: it does not
 * cover the time, or cannot be read. */
static enum err covering_chain_try(const struct restore_asked *a, uint64_t chain, struct backup_set *io)
{
    SCOPED(backup_set_fini) struct backup_set other = {0};
    SCOPED_BUF(why, 8192);
    const enum err e = place_load(a->place, chain, a->until_ms, &other, &why);
    if (e == ERR_STALE) {
        return e;
    }
    if (e != OK) {
        verb_warn(a->place->verb, "could not read another backup chain: %.*s", (int)why.len,
                  (const char *)buf_slice(&why).p);
    }
    if (e != OK || !backup_set_covers(&other, a->until_ms)) {
        return ERR_INVAL;
    }
    const struct backup_set loaded = *io;
    *io = other;
    other = loaded;
    return OK;
}

/* The loaded chain is chains->began_s[loaded]. The time after its last increment is in the first logs of its
 * successor. Below LEVEL_ROLLING_BACKUPS, the time of its full backup is in the previous chain. Returns the chain that
 * *io contains afterwards. */
static uint64_t covering_chain_choose(const struct restore_asked *a, const struct backup_chains *chains, size_t loaded,
                                      struct backup_set *io)
{
    enum err e = ERR_STALE;
    if (a->until_ms == BACKUP_NOW || backup_set_covers(io, a->until_ms)) {
        return chains->began_s[loaded];
    }
    if (loaded > 0 && a->until_ms > backup_set_reach_ms(io) &&
        covering_chain_try(a, chains->began_s[loaded - 1], io) == OK) {
        return chains->began_s[loaded - 1];
    }
    for (size_t i = loaded + 1; i < chains->n && e == ERR_STALE; i++) {
        e = covering_chain_try(a, chains->began_s[i], io);
        if (e == OK) {
            return chains->began_s[i];
        }
    }
    return chains->began_s[loaded];
}

/* Removes the chains of all other branches than the current one from the list. Unreadable chains stay in it, so that
 * the restore reports a damaged newest chain. */
static enum err other_branches_drop(const struct restore_asked *a, struct backup_chains *io, struct buf *why)
{
    struct place_owner owner = {.place = a->place};
    bool in_doubt;
    size_t kept = 0;
    TRY(place_owner_add_all(&owner, io, why));
    const struct branch_summary *current = backup_branches_choose_at(&owner.branches, a->until_ms / 1000, &in_doubt);
    if (in_doubt) {
        return backup_branches_explain(&owner.branches, a->place->url, why);
    }
    for (size_t i = 0, read = 0; i < io->n; i++) {
        const struct chain_summary *chain = NULL;
        if (read < owner.n && owner.chains[read].began_s == io->began_s[i]) {
            chain = &owner.chains[read++];
        }
        if (chain == NULL || chain->unfinished || (current != NULL && chains_share_branch(chain, &current->tip))) {
            io->began_s[kept++] = io->began_s[i];
        }
    }
    io->n = kept;
    return OK;
}

/* Loads the current branch's newest finished chain that covers the requested time, and sets a->from to its path. If no
 * chain covers it, this loads the newest one that began by then, which may still cover a single account. */
static enum err set_load(struct restore_asked *a, char path[BACKUP_PATH_BYTES_MAX], struct backup_set *out,
                         struct buf *why)
{
    struct backup_chains backups;
    TRY(place_backups(a->place, &backups, why));
    if (backups.began_s[0] == PLACE_ITSELF) {
        return place_load(a->place, PLACE_ITSELF, a->until_ms, out, why);
    }
    a->chains = a->place;
    TRY(other_branches_drop(a, &backups, why));
    for (size_t i = 0; i < backups.n; i++) {
        if (backups.began_s[i] > a->until_ms / 1000) {
            continue;
        }
        a->from = place_path(a->place, backups.began_s[i], path);
        const enum err e = chain_load(a, backups.began_s[i], out, why);
        if (e == ERR_STALE) {
            verb_warn(a->place->verb, "%.*s", (int)why->len, (const char *)buf_slice(why).p);
            buf_reset(why);
            continue;
        }
        TRY(e);
        a->from = place_path(a->place, covering_chain_choose(a, &backups, i, out), path);
        verb_say(a->place->verb, "%s: restoring this chain", a->from);
        verb_flush(a->place->verb);
        return OK;
    }
    return EXPLAIN(why, ERR_NOTFOUND, "%s: none of its backup chains is %s", a->place->where,
                   a->until_ms == BACKUP_NOW ? "finished" : "old enough for the time in --until");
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

/* A directory that is named beside --node is the one to be filled. */
static bool is_into_running(const struct verb *v, const struct restore_asked *a)
{
    if (a->afresh || a->force || a->nodes != 0 || (ctl_of(v)->by_url && !ctl_of(v)->by_data)) {
        return true;
    }
    return node_runs_in(ctl_of(v)->data_dir);
}

static enum err account_restore(struct verb *v, const struct backup_set *set, struct restore_asked a)
{
    SCOPED(archive_buckets_close) struct archive_buckets buckets = {.n = 0};
    TRY(ctl_archive_open(v, &buckets));
    a.archive = &buckets;
    return restore_account(v, set, &a);
}

/* If --from names a single chain, this opens the place around it, in which restores are recorded. The restore does not
 * depend on that place, so a failure is not reported. */
static void surrounding_place_open(struct verb *v, struct restore_asked *a, struct place *out)
{
    const char *name = a->place->url;
    const char *where = ".";
    const char *slash = strrchr(name, '/');
    uint64_t began_s;
    SCOPED_BUF(ignored, 8192);
    if (slash != NULL) {
        where = arena_printf(&v->arena, "%.*s", (int)(slash - name), name);
        name = slash + 1;
    }
    if (a->chains == NULL && where != NULL && backup_chain_name_parse(name, "", &began_s) &&
        ctl_place_try(v, where, out, &ignored) == OK) {
        a->chains = out;
    }
}

static enum err restore_from(struct verb *v, struct backup_set *set, struct restore_asked *a)
{
    const struct backup_input in = {.set = set, .dir = a->from, .until_ms = a->until_ms};
    SCOPED_BUF(why, 8192);
    place_progress_begin(a->place, set, "MiB read");
    if (a->account != NULL) {
        return account_restore(v, set, *a);
    }
    lacks_tell(v, set, a->until_ms);
    TRY(verb_fail_why(v, backup_lacks_state(&in, &a->has_damaged_rows, &why), &why));
    if (!is_into_running(v, a)) {
        return restore_cluster(v, set, a);
    }
    if (a->has_damaged_rows) {
        return verb_fail(v, ERR_HERE(ERR_CORRUPT), NULL,
                         "the backup %s lacks database rows, because they were already damaged when it was taken. A "
                         "replicated cluster cannot run without those rows. Either restore an older backup, or restore "
                         "this backup into the empty data directory of a single server",
                         a->from);
    }
    set->progress.add = NULL; /* it shows its own */
    return restore_running(v, set, a);
}

static enum err restore_run(struct verb *v)
{
    SCOPED(place_close) struct place place = {.bucket = NULL};
    SCOPED(place_close) struct place around = {.bucket = NULL};
    struct restore_asked a = {.place = &place,
                              .from = verb_text(v, "from"),
                              .until_ms = verb_given(v, "until") ? verb_number(v, "until") : BACKUP_NOW,
                              .account = verb_text(v, "account"),
                              .mailbox = verb_text(v, "mailbox"),
                              .to = verb_text_or(v, "to", verb_text(v, "account")),
                              .prefix = verb_text(v, "prefix"),
                              .tmp = verb_text_or(v, "tmp", tmp_default()),
                              .data_dir = ctl_of(v)->data_dir,
                              .dedupe_ms = ctl_of(v)->dedupe_ms,
                              .map_bytes = ctl_of(v)->map_bytes,
                              .keep_ms = ctl_of(v)->config->archive_keep_ms,
                              .has_archive = ctl_of(v)->config->archive_url[0] != '\0',
                              .is_copy = ctl_of(v)->config->cluster_copy,
                              .afresh = verb_given(v, "afresh"),
                              .force = verb_given(v, "force"),
                              .nodes = (uint32_t)verb_number(v, "nodes")};
    char path[BACKUP_PATH_BYTES_MAX];
    SCOPED(backup_set_fini) struct backup_set set = {0};
    SCOPED_BUF(why, 8192);
    TRY(ctl_place_open(v, a.from, &place));
    if (verb_given(v, "follow")) {
        return standby_site_follow(v, &a, &(struct follow_asked){verb_number(v, "lag_max"), verb_given(v, "once")});
    }
    if (verb_given(v, "damaged")) {
        SCOPED(archive_buckets_close) struct archive_buckets buckets = {.n = 0};
        ctl_archive_try_open(v, &buckets);
        a.archive = &buckets;
        return restore_damaged(v, &a);
    }
    TRY(verb_fail_why(v, set_load(&a, path, &set, &why), &why));
    place_warn_plain(&place, a.from, &set);
    if (backup_set_is_encrypted(&set)) {
        backup_say_reach(v, a.from, &set);
    }
    if (set.unsure && a.until_ms == BACKUP_NOW) { /* at a time that all shards cover, they agree */
        backup_lagging_tell(v, &set);
        verb_warn(v,
                  "%s: " BACKUP_UNSURE
                  ". To avoid this risk, restore to a point in time with --until, or restore from a consistent backup",
                  a.from);
    }
    surrounding_place_open(v, &a, &around);
    return restore_from(v, &set, &a);
}

CTL_CMD(restore) = {
    .name = "restore",
    .group = GROUP_RUNNING,
    .help = "restore a backup, or the newest backup of `backup rotate`, into a running empty cluster, or into an empty "
            "--data DIR as the first node of a new cluster. It can also restore only one account's mail (under the "
            "folder Restored), or only the damaged data, into the running cluster",
    .params = restore_params,
    .usage = "--from DIR [--until TIME] [--nodes N] [--afresh] [--force] [--follow [--once] [--lag-max TIME]] "
             "[--damaged [--tmp DIR]] "
             "[--account NAME [--mailbox NAME] [--to NAME] [--prefix FOLDER] [--tmp DIR]]",
    .run = restore_run,
};
