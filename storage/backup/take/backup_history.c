#include "storage/backup/take/backup_history.h"

#include "proto/base/scope.h"
#include "storage/backup/backup_io.h"
#include "storage/backup/backup_parallel.h"

#define TERMS_MAX 16 /* that are tried for the entry before */

/* Leaves the entry's bytes in `out`, which *out_entry views. */
static enum err live_entry_read(const struct backup_pull *p, backup_log_reader reader, uint64_t index,
                                uint64_t term_before, struct buf *out, struct repl_entry *out_entry)
{
    Pb__ReadBackupLog pull = PB__READ_BACKUP_LOG__INIT;
    SCOPED_BUF(attach, BACKUP_REPLY_BYTES_MAX);
    struct slice rest;
    enum err e;
    pull.index = index;
    pull.term_before = term_before;
    buf_reset(out);
    do {
        Pb__ReadBackupLogResult reply;
        pull.offset = (uint32_t)out->len;
        TRY(reader(p, &pull, &reply, &attach));
        TRY(buf_append_slice(out, buf_slice(&attach)));
        rest = buf_slice(out);
        e = saved_entry_get(&rest, out_entry);
    } while (e == ERR_NOTFOUND && attach.len > 0);
    buf_truncate(out, out->len - rest.n);
    return e;
}

static enum err last_entry_compare(struct backup_source *log, struct slice entry, struct buf *why)
{
    for (bool same = false;;) {
        struct slice block;
        const enum err e = backup_source_next(log, &block, why);
        if (e == ERR_NOTFOUND && same) {
            return OK;
        }
        TRY(e);
        same = block.n >= entry.n && slice_eq(slice_sub(block, block.n - entry.n, block.n), entry);
    }
}

static enum err log_compare(const struct backup_pull *p, const struct backup_entry *file, struct slice entry)
{
    struct backup_source log;
    SCOPED_BUF(why, BACKUP_WHY_BYTES_MAX);
    enum err e = backup_source_open(p->run->cfg->dir, p->run->cfg->set, file, &log, &why);
    if (e == OK) {
        e = last_entry_compare(&log, entry, &why);
        backup_source_close(&log);
    }
    if (e != OK && !backup_error_is_outage(e)) {
        return ERR_STALE;
    }
    TRY(buf_append_slice(p->why, buf_slice(&why)));
    return e;
}

static bool earlier_tip_get(const struct backup_pull *p, struct backup_entry *out)
{
    const struct backup_set *set = p->run->cfg->set;
    pthread_mutex_lock(&p->run->lock);
    const struct backup_entry *tip = backup_set_tip(set, p->shard);
    const bool is_earlier = tip != NULL && tip < set->files + p->run->n_earlier;
    if (is_earlier) {
        *out = *tip;
    }
    pthread_mutex_unlock(&p->run->lock);
    return is_earlier;
}

/* An entry of another history was made after the file, which spares reading that. But a log that was saved only up to
 * some entry has later ones than its time, too. */
enum err backup_history_check_file(const struct backup_pull *p, const struct backup_entry *tip,
                                   backup_log_reader reader)
{
    struct repl_entry entry;
    struct entry_head head;
    struct slice op;
    SCOPED_BUF(bytes, SAVED_ENTRY_BYTES_MAX + BACKUP_REPLY_BYTES_MAX);
    if (tip->index < 2) {
        return OK;
    }
    enum err e = ERR_STALE;
    for (uint64_t back = 0; e == ERR_STALE && back < TERMS_MAX && back < tip->term; back++) {
        e = live_entry_read(p, reader, tip->index, tip->term - back, &bytes, &entry);
    }
    if (backup_pull_is_gap(e)) {
        return OK;
    }
    TRY(e);
    if (!backup_entry_command(&entry, &head, &op) || head.entry_ms <= tip->wall_ms || head.entry_ms == tip->last_ms) {
        return OK;
    }
    if (tip->last_ms != 0 || tip->kind == BACKUP_FULL || tip->index < tip->first) {
        return ERR_STALE;
    }
    return log_compare(p, tip, buf_slice(&bytes));
}

enum err backup_history_check(const struct backup_pull *p, backup_log_reader reader)
{
    struct backup_entry tip;
    if (!earlier_tip_get(p, &tip)) {
        return OK;
    }
    return backup_history_check_file(p, &tip, reader);
}
