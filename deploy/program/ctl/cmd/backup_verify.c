#include <stdio.h>

#include "proto/base/scope.h"
#include "storage/backup/backup_restore.h"
#include "deploy/program/ctl/ctl.h"

/* Reads all files, also after a damaged one. */
static int backup_verify_files(const char *dir, const struct backup_set *set, struct buf *why)
{
    uint64_t bytes = 0;
    uint64_t records = 0;
    size_t bad = 0;
    for (size_t i = 0; i < set->n; i++) {
        uint64_t n = 0;
        buf_reset(why);
        enum err e = backup_verify_file(dir, set, &set->files[i], &n, why);
        if (e != OK) {
            struct slice w = buf_slice(why);
            printf("%.*s\n", (int)w.n, (const char *)w.p);
            bad++;
        }
        records += n;
        bytes += set->files[i].bytes;
    }
    printf("%zu files, %llu bytes, %llu rows and entries, %zu damaged\n", set->n, (unsigned long long)bytes,
           (unsigned long long)records, bad);
    if (bad == 0) {
        return 0;
    }
    return 1;
}

static int backup_verify_run(struct verb *v, int argc, char **argv)
{
    struct backup_set set;
    (void)v;
    if (argc != 1) {
        return CTL_USAGE;
    }
    SCOPED_BUF(why, 8192);
    if (backup_dir_load(argv[0], &set, &why) != OK) {
        struct slice w = buf_slice(&why);
        fprintf(stderr, "pillarbox ctl: backup verify: %.*s\n", (int)w.n, (const char *)w.p);
        return 1;
    }
    int rc = backup_verify_files(argv[0], &set, &why);
    backup_set_fini(&set);
    return rc;
}

CTL_CMD(backup_verify) = {
    .name = "backup verify",
    .old_args = "DIR",
    .help = "read a whole backup and check it, without restoring",
    .old_run = backup_verify_run,
};
