#include "deploy/admin/backup/backup.h"
#include "deploy/admin/backup/lacks.h"
#include "deploy/admin/ctl/ctl.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_verify.h"

static const struct verb_param params[] = {
    {"dir", PARAM_TEXT, PARAM_ARG, "with the backup"},
    {NULL},
};

/* Reads all files, also after a damaged one. */
static enum err backup_verify_files(struct verb *v, const char *dir, const struct backup_set *set, struct buf *why)
{
    uint64_t bytes = 0;
    struct backup_verified all = {0};
    size_t bad = 0;
    for (size_t i = 0; i < set->n; i++) {
        const uint64_t broken = all.broken;
        buf_reset(why);
        enum err e = backup_verify_file(dir, set, &set->files[i], &all, why);
        if (e != OK) {
            struct slice w = buf_slice(why);
            verb_say(v, "%.*s", (int)w.n, (const char *)w.p);
            bad++;
        } else if (all.broken > broken) {
            verb_say(v, "%s/%s: parts of messages with wrong checksums, as they were in the store: %llu", dir,
                     set->files[i].name, (unsigned long long)(all.broken - broken));
            bad++;
        }
        bytes += set->files[i].bytes;
    }
    verb_say(v, "%zu files, %llu bytes, %llu rows and entries, %zu damaged", set->n, (unsigned long long)bytes,
             (unsigned long long)all.records, bad);
    if (set->unsure) {
        verb_warn(v, "%s: " BACKUP_UNSURE, dir);
    }
    lacks_tell(v, set, BACKUP_NOW);
    if (bad > 0 || backup_set_lacks(set)) {
        return verb_fail_quietly(v, ERR_CORRUPT);
    }
    return OK;
}

static enum err backup_verify_run(struct verb *v)
{
    struct backup_set set;
    SCOPED_BUF(why, 8192);
    TRY(verb_fail_why(v, backup_dir_load(verb_text(v, "dir"), &set, &why), &why));
    enum err e = backup_verify_files(v, verb_text(v, "dir"), &set, &why);
    backup_set_fini(&set);
    return e;
}

CTL_CMD(backup_verify) = {
    .name = "backup verify",
    .group = GROUP_RUNNING,
    .help = "read a whole backup and check it, without restoring",
    .params = params,
    .run = backup_verify_run,
};
