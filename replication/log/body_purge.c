/* Dead bodies are deleted once the log does not hold their entries any more, and their time has passed. */
#include "proto/base/minmax.h"
#include "replication/log/body_run.h"
#include "replication/log/rows.h"

struct dead_body {
    uint64_t index;
    uint16_t ordinal;
    uint64_t died_ms;
};

/* The pieces of a dead staged body, oldest first: the chunks of each, then its row. Pieces whose entry is still in the
 * log stay. *out_done: none is left. */
static enum err purge_pieces(struct kv_cursor *c, uint32_t replica, uint64_t staged, uint64_t log_first,
                             size_t *rows_left, size_t *deleted, bool *out_done)
{
    struct repl_key from = key_piece(replica, staged, 0);
    struct row_walk w = {.c = c, .replica = replica, .letter = 'P'};
    *out_done = false;
    while (*rows_left > 0) {
        struct repl_piece piece;
        TRY(row_walk_seek(&w, &from));
        if (!w.more || !body_piece_is_of(w.key, replica, staged)) {
            *out_done = true;
            return OK;
        }
        TRY(body_piece_row_decode(w.key, w.row, &piece));
        if (piece.index >= log_first) {
            return OK;
        }
        TRY(body_chunks_delete(c, replica, piece.index, REPL_ORDINAL_PIECE, rows_left, deleted));
        TRY(kv_cursor_seek(c, repl_key_slice(&from), &w.key, &w.row));
        TRY(kv_cursor_del(c));
        (*deleted)++;
    }
    return OK;
}

/* Deletes a dead body, then its dead row. *out_done is false when the budget ended or the log still needs a part. */
static enum err purge_one(struct kv_txn *t, struct kv_cursor *c, uint32_t replica, const struct dead_body *b,
                          uint64_t log_first, size_t *rows_left, size_t *deleted, bool *out_done)
{
    struct repl_key dead = key_body(replica, 'Q', b->index, b->ordinal);
    *out_done = true;
    TRY(body_chunks_delete(c, replica, b->index, b->ordinal, rows_left, deleted));
    if (b->ordinal == 0) {
        TRY(purge_pieces(c, replica, b->index, log_first, rows_left, deleted, out_done));
    }
    if (!*out_done) {
        return OK;
    }
    (*deleted)++;
    return kv_del(t, repl_key_slice(&dead));
}

/* The next dead body at or after the purge's position and below log_first. ERR_NOTFOUND: none. */
static enum err next_dead(struct kv_cursor *c, uint32_t replica, const struct body_purge *p, uint64_t log_first,
                          struct dead_body *out)
{
    struct repl_key from = key_body(replica, 'Q', p->index, p->ordinal);
    struct slice key;
    struct slice row;
    TRY(kv_cursor_seek(c, repl_key_slice(&from), &key, &row));
    if (!key_under(key, replica, 'Q')) {
        return ERR_NOTFOUND;
    }
    if (key.n != KEY_BODY_BYTES || row.n != BODY_DEAD_ROW_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    out->index = get_be64(key.p + KEY_HEAD_BYTES);
    out->ordinal = get_be16(key.p + KEY_INDEX_BYTES);
    out->died_ms = get_le64(row.p);
    return out->index < log_first ? OK : ERR_NOTFOUND;
}

static void move_past(struct body_purge *p, const struct dead_body *b)
{
    p->index = b->index + (b->ordinal == UINT16_MAX);
    p->ordinal = (uint16_t)(b->ordinal + 1);
}

/* When a dead body may go. */
static uint64_t due_ms(const struct dead_body *b, uint64_t retention_ms)
{
    return b->died_ms + u64_min(retention_ms, UINT64_MAX - b->died_ms);
}

enum err body_purge_step(struct kv_txn *t, uint32_t replica, struct body_purge *p, uint64_t log_first, uint64_t now_ms,
                         uint64_t retention_ms, size_t *rows_left, size_t *out_deleted, bool *out_done)
{
    *out_done = false;
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    struct body_purge at = *p; /* also passes deleted bodies, which an abort would bring back */
    while (*rows_left > 0) {
        struct dead_body b;
        enum err e = next_dead(c, replica, &at, log_first, &b);
        if (e == ERR_NOTFOUND) {
            *out_done = true;
            return OK;
        }
        if (e != OK) {
            return e;
        }
        (*rows_left)--;
        move_past(&at, &b);
        if (retention_ms > 0 && due_ms(&b, retention_ms) > now_ms) {
            p->due_ms = u64_min(p->due_ms, due_ms(&b, retention_ms));
            move_past(p, &b);
            continue;
        }
        bool gone;
        TRY(purge_one(t, c, replica, &b, log_first, rows_left, out_deleted, &gone));
        if (!gone && *rows_left > 0) {
            move_past(p, &b); /* the log still needs it: when the log's head moves, another walk begins */
        }
    }
    return OK;
}
