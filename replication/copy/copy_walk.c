#include "replication/copy/copy_walk.h"

#include "proto/base/scope.h"
#include "replication/copy/copy_row.h"
#include "replication/log/body.h"
#include "replication/log/log.h"

void copy_walk_bodies_from(uint64_t index, struct key_rest *out)
{
    struct repl_key k = key_index(0, 'B', index);
    key_rest_set(out, key_without_replica(repl_key_slice(&k)));
}

static bool is_chunk(struct slice rest)
{
    return rest.p[0] == 'B' && rest.n >= KEY_BODY_BYTES - KEY_REPLICA_BYTES;
}

/* Only its entry says whose a piece is. Without that entry a dead piece is about to be deleted anyway. */
static enum err piece_is_dead(const struct copy_walk *w, bool *out_dead)
{
    struct log_entry entry;
    struct body_piece piece;
    bool found;
    SCOPED_BUF(scratch, REPL_ENTRY_BYTES_MAX);
    TRY(row_optional(log_entry_get(w->t, w->at.replica, w->index, &entry, &scratch), &found));
    if (!found || entry.type != REPL_ENTRY_CHUNK) {
        return OK;
    }
    TRY(body_piece_get(entry.data, &piece));
    return body_is_dead(w->t, w->at.replica, piece.staged, 0, out_dead);
}

static enum err check_body(struct copy_walk *w)
{
    uint64_t index = get_be64(w->at.rest.p + 1);
    uint16_t ordinal = get_be16(w->at.rest.p + 9);
    if (index == w->index) {
        return OK;
    }
    w->index = index;
    TRY(body_is_dead(w->t, w->at.replica, index, ordinal, &w->dead));
    if (w->dead || ordinal != REPL_ORDINAL_PIECE) {
        return OK;
    }
    return piece_is_dead(w, &w->dead);
}

static bool is_left_out(const struct copy_walk *w)
{
    return !copy_has_letter(w->at.rest.p[0]) || (is_chunk(w->at.rest) && get_be64(w->at.rest.p + 1) > w->bodies_upto);
}

static enum err settle_walk(struct copy_walk *w)
{
    w->dead = false;
    while (w->at.more && is_left_out(w)) {
        uint8_t letter = (uint8_t)(w->at.rest.p[0] + 1);
        w->at.more = false;
        if (letter != 0) {
            TRY(replica_rows_seek(&w->at, slice_make(&letter, 1)));
        }
    }
    if (w->at.more && is_chunk(w->at.rest)) {
        return check_body(w);
    }
    return OK;
}

enum err copy_walk_seek(struct copy_walk *w, struct slice from)
{
    w->index = 0;
    TRY(replica_rows_seek(&w->at, from));
    return settle_walk(w);
}

enum err copy_walk_next(struct copy_walk *w)
{
    if (w->dead) {
        struct key_rest behind;
        copy_walk_bodies_from(w->index + 1, &behind);
        return copy_walk_seek(w, key_rest_slice(&behind));
    }
    TRY(replica_rows_next(&w->at));
    return settle_walk(w);
}
