#include "replication/log/body_load.h"

#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "replication/log/body.h"
#include "replication/log/rows.h"

#define RANGES_MAX 2048 /* of one load */

struct load_ranges {
    struct kv_txn *t;
    uint32_t replica;
    struct kv_load load;
    struct kv_range ranges[RANGES_MAX];
    struct repl_key keys[RANGES_MAX][2];
};

static void load_ranges_finish(struct load_ranges *r)
{
    kv_load(r->t, &r->load);
    r->load.n_ranges = 0;
}

static void load_ranges_add(struct load_ranges *r, struct repl_key from, struct repl_key end)
{
    struct repl_key *keys = r->keys[r->load.n_ranges];
    keys[0] = from;
    keys[1] = end;
    r->ranges[r->load.n_ranges++] = (struct kv_range){repl_key_slice(&keys[0]), repl_key_slice(&keys[1])};
    if (r->load.n_ranges == RANGES_MAX) {
        load_ranges_finish(r);
    }
}

static void load_chunks_add(struct load_ranges *r, uint64_t index, uint16_t ordinal)
{
    load_ranges_add(r, key_chunk(r->replica, index, ordinal, 0), key_chunk(r->replica, index, ordinal, UINT32_MAX));
}

/* A piece's row begins with its index. The row is not verified, since the transaction may be an unchecked one. */
static enum err load_pieces_add(struct load_ranges *r, const struct body_part *part)
{
    const struct repl_key from = key_piece(r->replica, part->index, part->pieces_from);
    const struct repl_key end = key_piece(r->replica, part->index, part->pieces_to);
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(r->t, &c));
    struct row_walk w = {.c = c, .replica = r->replica, .letter = 'P'};
    TRY(row_walk_seek(&w, &from));
    while (w.more && slice_cmp(w.key, repl_key_slice(&end)) < 0 && w.row.n >= sizeof(uint64_t)) {
        load_chunks_add(r, get_le64(w.row.p), REPL_ORDINAL_PIECE);
        TRY(row_walk_next(&w));
    }
    return OK;
}

static enum err parts_load(struct load_ranges *r, const struct body_part *parts, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (parts[i].pieces_to > 0) {
            load_ranges_add(r, key_piece(r->replica, parts[i].index, parts[i].pieces_from),
                            key_piece(r->replica, parts[i].index, parts[i].pieces_to));
        }
    }
    load_ranges_finish(r);
    for (size_t i = 0; i < n; i++) {
        load_chunks_add(r, parts[i].index, parts[i].ordinal);
        if (parts[i].pieces_to > 0) {
            TRY(load_pieces_add(r, &parts[i]));
        }
    }
    load_ranges_finish(r);
    return OK;
}

void body_parts_load(struct kv_txn *t, uint32_t replica, const struct buf *parts, enum kv_load_what what)
{
    struct load_ranges *r = parts->len == 0 || t->ops->load == NULL ? NULL : mem_alloc(sizeof(*r));
    if (r == NULL) {
        return;
    }
    r->t = t;
    r->replica = replica;
    r->load = (struct kv_load){.ranges = r->ranges, .what = what};
    (void)!parts_load(r, (const void *)buf_slice(parts).p, parts->len / sizeof(struct body_part));
    mem_free(r);
}
