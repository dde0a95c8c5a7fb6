#include <unistd.h>

#include "deploy/admin/backup/backup.h"
#include "deploy/admin/ctl/ctl.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_io.h"
#include "storage/backup/backup_receive.h"

static const struct verb_param params[] = {
    {"dir", PARAM_TEXT, PARAM_ARG, "that gets the backup"},
    {NULL},
};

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

static enum err backup_receive_run(struct verb *v)
{
    const char *dir = verb_text(v, "dir");
    struct backup_set set;
    SCOPED_BUF(why, 8192);
    enum err e = backup_receive_locked(dir, &set, &why);
    if (e != OK) {
        return backup_fail(v, e, &why);
    }
    verb_say(v, "%s: %zu files", dir, set.n);
    backup_warn_ephemeral(v, dir);
    e = backup_verdict(v, &set);
    backup_set_fini(&set);
    return e;
}

CTL_CMD(backup_receive) = {
    .name = "backup receive",
    .group = GROUP_RUNNING,
    .help = "write what `backup -` sends, from stdin, to a directory that is new or empty",
    .params = params,
    .run = backup_receive_run,
};
