#include "storage/backup/take/backup_walk.h"

#include "proto/base/scope.h"
#include "storage/backup/take/backup_output.h"
#include "storage/backup/take/backup_replicas.h"

#define REPAIR_PAUSES 12 /* that a damaged entry of a log is waited for */

/* Takes the whole entries off the front of `carry`. */
static enum err entries_take(struct backup_walk *w, struct buf *carry)
{
    while (w->index < w->upto) {
        struct slice rest = buf_slice(carry);
        struct repl_entry entry;
        enum err e = saved_entry_get(&rest, &entry);
        if (e == ERR_NOTFOUND) {
            return OK;
        }
        if (e != OK || entry.head.index != w->index + 1 || entry.head.term < w->term) {
            return backup_pull_explain(w->pull, "the node sent invalid log entries", ERR_HERE(ERR_PROTOCOL));
        }
        TRY(w->visit(w->ctx, &entry, slice_sub(buf_slice(carry), 0, carry->len - rest.n)));
        w->index = entry.head.index;
        w->term = entry.head.term;
        buf_consume(carry, carry->len - rest.n);
    }
    return OK;
}

static enum err followers_call(struct backup_walk *w, const Pb__ReadBackupLog *pull, Pb__ReadBackupLogResult *out,
                               struct buf *attach)
{
    if (!w->has_asked_followers && w->before_followers != NULL) {
        TRY(w->before_followers(w->ctx));
    }
    w->has_asked_followers = true;
    return backup_follower_log_read(w->pull, pull, out, attach);
}

static enum err log_call(struct backup_walk *w, const Pb__ReadBackupLog *pull, Pb__ReadBackupLogResult *out,
                         struct buf *attach)
{
    const struct backup_pull *p = w->pull;
    enum err e = backup_leader_log_read(p, pull, out, attach);
    if (e == ERR_NOTFOUND || e == ERR_CORRUPT) {
        const enum err of_followers = followers_call(w, pull, out, attach);
        if (of_followers != ERR_NOTFOUND) {
            return of_followers;
        }
    }
    for (int i = 0; e == ERR_CORRUPT && i < REPAIR_PAUSES; i++) {
        p->connection->pause(p->connection);
        e = backup_leader_log_read(p, pull, out, attach);
    }
    return e;
}

enum err backup_walk_run(struct backup_walk *w)
{
    Pb__ReadBackupLog pull = PB__READ_BACKUP_LOG__INIT;
    SCOPED_BUF(attach, BACKUP_REPLY_BYTES_MAX);
    SCOPED_BUF(carry, 2 * BACKUP_REPLY_BYTES_MAX);
    pull.index = w->index + 1;
    while (w->index < w->upto) {
        Pb__ReadBackupLogResult got;
        pull.term_before = w->term;
        TRY(log_call(w, &pull, &got, &attach));
        if (w->upto == UINT64_MAX) { /* a busy shard always has more */
            w->upto = got.last;
            w->wall_ms = got.wall_ms;
            w->is_complete = true;
        }
        if (w->until != 0 && w->until < w->upto) {
            w->upto = w->until;
            w->is_complete = false;
        }
        w->read_ms = got.wall_ms;
        pull.index = got.next_index;
        pull.offset = got.next_offset;
        TRY(buf_append_slice(&carry, buf_slice(&attach)));
        TRY(entries_take(w, &carry));
        if (attach.len == 0 && w->index < w->upto) {
            return backup_pull_explain(w->pull, "the node sent no log entries", ERR_HERE(ERR_PROTOCOL));
        }
    }
    return OK;
}
