#include <unistd.h>

#include "deploy/admin/backup/backup.h"
#include "deploy/admin/ctl/ctl.h"
#include "deploy/admin/ctl/ctl_place.h"
#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_io.h"
#include "storage/backup/backup_receive.h"
#include "storage/backup/encrypted/encrypted.h"
#include "storage/backup/encrypted/stream_bucket.h"

static const struct verb_param backup_receive_params[] = {
    {"dir", PARAM_TEXT, PARAM_ARG, "Directory or bucket URL to write the backup to."},
    {NULL},
};

/* Stdin, whose first bytes say whether the backup is encrypted. */
struct peeked {
    int fd;
    uint8_t first[sizeof(STREAM_BUCKET_MAGIC) - 1];
    struct slice unread;
};

static enum err peeked_open(struct peeked *in)
{
    in->fd = STDIN_FILENO;
    in->unread = slice_make(in->first, 0);
    for (size_t n = 1; n > 0 && in->unread.n < sizeof(in->first); in->unread.n += n) {
        TRY(backup_fd_read(&in->fd, in->first + in->unread.n, sizeof(in->first) - in->unread.n, &n));
    }
    return OK;
}

static enum err peeked_read(void *ctx, void *p, size_t n, size_t *out_n)
{
    struct peeked *in = ctx;
    if (in->unread.n == 0) {
        return backup_fd_read(&in->fd, p, n, out_n);
    }
    *out_n = size_min(n, in->unread.n);
    memcpy(p, in->unread.p, *out_n);
    in->unread = slice_sub(in->unread, *out_n, in->unread.n);
    return OK;
}

/* The set stays empty for an encrypted backup, whose key only the sender needs. */
static enum err stdin_receive(struct place *place, struct backup_set *set, struct buf *why)
{
    const struct backup_objects to = place_objects(place, PLACE_ITSELF);
    struct peeked in;
    uint64_t objects;
    TRY(place->kind == PLACE_FOLDER ? backup_dir_make(place->where, why) : encrypted_check_empty(&to, why));
    TRY(place_lock(place, why));
    TRY(peeked_open(&in));
    if (in.unread.n == 0 || slice_eq_str(in.unread, STREAM_BUCKET_MAGIC)) {
        TRY(stream_bucket_receive(peeked_read, &in, &to, &objects, why));
        verb_say(place->verb, "%s: %llu objects, encrypted", place->where, (unsigned long long)objects);
        return OK;
    }
    if (place->kind == PLACE_BUCKET || place->keys.n > 0) {
        return EXPLAIN(why, ERR_INVAL,
                       "the backup stream is not encrypted; set backup.key_file on the machine that sends it");
    }
    TRY(backup_receive(place->where, peeked_read, &in, set, why));
    verb_say(place->verb, "%s: %zu files", place->where, set->n);
    return OK;
}

static enum err backup_receive_run(struct verb *v)
{
    SCOPED(place_close) struct place place = {.bucket = NULL};
    SCOPED(backup_set_fini) struct backup_set set = {0};
    SCOPED_BUF(why, 8192);
    TRY(ctl_place_open(v, verb_text(v, "dir"), &place));
    const enum err e = stdin_receive(&place, &set, &why);
    if (e != OK) {
        return backup_fail(v, e, &why);
    }
    backup_warn_ephemeral(&place);
    return backup_verdict(v, &set);
}

CTL_CMD(backup_receive) = {
    .name = "backup receive",
    .group = GROUP_RUNNING,
    .help = "read the output of `backup -` from stdin, and write it to a new or empty directory",
    .params = backup_receive_params,
    .run = backup_receive_run,
};
