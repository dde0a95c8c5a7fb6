/* The log's end, cut back when a new leader has another one. */
#include "proto/base/assert.h"
#include "proto/base/minmax.h"
#include "replication/log/body.h"
#include "replication/log/log.h"
#include "replication/log/rows.h"

#define ROW_HEAD_BYTES 24

static const char letters[] = {'C', 'L', 'T'}; /* of the rows that make up a log */

/* The first row of an entry that the log has. */
static enum err entry_row(struct kv_txn *t, uint32_t replica, uint64_t index, struct slice *out)
{
    struct repl_key k = key_index(replica, 'L', index);
    TRY(row_required(kv_get(t, repl_key_slice(&k), out)));
    return out->n < ROW_HEAD_BYTES ? ERR_HERE(ERR_CORRUPT) : OK;
}

enum err log_term_of(struct kv_txn *t, uint32_t replica, const struct repl_meta *m, uint64_t index, uint64_t *out_term)
{
    struct slice row;
    if (index == m->snapshot_index) {
        *out_term = m->snapshot_term;
        return OK;
    }
    if (index < m->log_first || index > m->log_last) {
        return ERR_NOTFOUND;
    }
    TRY(entry_row(t, replica, index, &row));
    *out_term = get_le64(row.p);
    return OK;
}

/* Deletes the rows of a letter from an index on. */
static enum err delete_from(struct kv_cursor *c, uint32_t replica, char letter, uint64_t from)
{
    struct repl_key k = key_index(replica, letter, from);
    struct row_walk w = {.c = c, .replica = replica, .letter = letter};
    TRY(row_walk_seek(&w, &k));
    while (w.more) {
        TRY(kv_cursor_del(c));
        TRY(row_walk_next(&w));
    }
    return OK;
}

static enum err drop_bodies(struct kv_txn *t, uint32_t replica, struct repl_meta *m, uint64_t from)
{
    for (uint64_t index = from; index <= m->log_last; index++) {
        struct slice row;
        TRY(entry_row(t, replica, index, &row));
        uint64_t body = get_le32(row.p + 12);
        m->log_bytes = u64_minus(m->log_bytes, body + get_le32(row.p + 16));
        if (body > 0) {
            TRY(body_drop(t, replica, index));
        }
    }
    return OK;
}

enum err log_clear(struct kv_txn *t, uint32_t replica)
{
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    for (size_t i = 0; i < sizeof(letters); i++) {
        TRY(delete_from(c, replica, letters[i], 0));
    }
    return OK;
}

enum err log_truncate(struct kv_txn *t, uint32_t replica, struct repl_meta *m, uint64_t from)
{
    uint64_t term = 0;
    ASSERT(from > m->applied && from <= m->log_last);
    if (from > 1) {
        TRY(log_term_of(t, replica, m, from - 1, &term));
    }
    TRY(drop_bodies(t, replica, m, from));
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    for (size_t i = 0; i < sizeof(letters); i++) {
        /* An empty log has no term ranges: the snapshot's term is in the meta row. */
        bool all = letters[i] == 'T' && from == m->log_first;
        TRY(delete_from(c, replica, letters[i], all ? 0 : from));
    }
    m->log_last = from - 1;
    m->last_term = term;
    return OK;
}
