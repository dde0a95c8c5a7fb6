#include <stdio.h>
#include <unistd.h>

#include "deploy/program/ctl/ctl_backup.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_io.h"
#include "storage/backup/backup_restore.h"
#include "deploy/program/ctl/ctl.h"

static enum err backup_receive_locked(const char *dir, struct backup_set *set, struct buf *why)
{
    int in = STDIN_FILENO;
    int lock = -1;
    TRY(backup_dir_make(dir, why));
    TRY(backup_dir_lock(dir, &lock, why));
    enum err e = backup_receive(dir, backup_fd_read, &in, set, why);
    (void)close(lock);
    return e;
}

static int backup_receive_run(struct verb *v, int argc, char **argv)
{
    struct backup_set set;
    (void)v;
    if (argc != 1) {
        return CTL_USAGE;
    }
    SCOPED_BUF(why, 8192);
    enum err e = backup_receive_locked(argv[0], &set, &why);
    if (e != OK) {
        struct slice w = buf_slice(&why);
        fprintf(stderr, "pillarbox ctl: backup receive: %.*s%s%s\n", (int)w.n, (const char *)w.p, w.n > 0 ? ": " : "",
                err_text(e));
        return 1;
    }
    printf("%s: %zu files\n", argv[0], set.n);
    ctl_backup_warn_ephemeral(argv[0]);
    backup_set_fini(&set);
    return 0;
}

CTL_CMD(backup_receive) = {
    .name = "backup receive",
    .old_args = "DIR",
    .help = "write what `backup -` sends, from stdin, to a directory that is new or empty",
    .old_run = backup_receive_run,
};
