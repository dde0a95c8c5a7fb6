#include "storage/method/log_entries.h"

#include "proto/base/scope.h"

#define LOG_REPLY_MAX ((size_t)192 * 1024)

/* Fills the attachment from byte *io_offset of entry *io_index on; both move to where the next reply begins. */
static enum err entries_fill(struct read_context *rc, uint64_t last, uint64_t *io_index, uint32_t *io_offset,
                             struct buf *attach)
{
    SCOPED_BUF(entry, SAVED_ENTRY_BYTES_MAX);
    while (*io_index <= last && attach->len < LOG_REPLY_MAX) {
        buf_reset(&entry);
        TRY(saved_entry_read(rc->txn, rc->prefix, *io_index, &entry));
        if (*io_offset > entry.len) {
            return ERR_INVAL;
        }
        size_t upto = *io_offset + LOG_REPLY_MAX - attach->len;
        if (upto < entry.len) {
            TRY(buf_append_slice(attach, slice_sub(buf_slice(&entry), *io_offset, upto)));
            *io_offset = (uint32_t)upto;
            return OK;
        }
        TRY(buf_append_slice(attach, slice_sub(buf_slice(&entry), *io_offset, entry.len)));
        *io_offset = 0;
        ++*io_index;
    }
    return OK;
}

enum err log_entries_check(struct read_context *rc, const struct saved_span *span, uint64_t index, uint64_t term_before)
{
    uint64_t term;
    if (index < 2) {
        return ERR_INVAL;
    }
    if (index < span->first || index > span->last + 1) {
        return ERR_NOTFOUND;
    }
    TRY(saved_term_get(rc->txn, rc->prefix, index - 1, &term));
    if (term != term_before) {
        return ERR_STALE;
    }
    return OK;
}

enum err log_entries_attach(struct read_context *rc, const struct saved_span *span, uint64_t term_before,
                            struct log_position *io_position, struct buf *attach)
{
    if (io_position->offset > SAVED_ENTRY_BYTES_MAX) {
        return ERR_INVAL;
    }
    TRY(log_entries_check(rc, span, io_position->index, term_before));
    return store_required(entries_fill(rc, span->last, &io_position->index, &io_position->offset, attach));
}
