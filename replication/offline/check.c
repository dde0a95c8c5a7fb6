#include "replication/offline/check.h"

#include "replication/log/body.h"
#include "replication/log/log.h"
#include "replication/log/rows.h"
#include "replication/raft/raft_configuration.h"
#include "replication/volume_owner.h"

#define FETCH_ROWS 40 /* Chunks that are requested from the disk together. */

/* What is known of the replica whose rows the walk is in. Rows come in key order: B, C, L, M, P, Q, S, T. */
struct replica_walk {
    uint32_t number;
    /* The check ignores this replica, either because the caller excludes it or because it is waiting for deletion.
     * An interrupted copy and a replica that a copy has replaced both wait for deletion. */
    bool skipped;
    struct repl_meta meta;
    bool has_meta;
    uint64_t entries_next; /* index that the next log row must have */
    uint64_t pieces;       /* applied and not dead */
    uint64_t piece_rows;
};

struct body_walk {
    bool open;
    uint32_t replica;
    uint64_t index;
    uint16_t ordinal;
    uint32_t next_chunk;
    uint64_t bytes;
    bool broken;
    bool short_chunk; /* the last one was not full: nothing may follow */
};

struct walk {
    const struct repl_check *check;
    struct repl_check_totals *totals;
    struct kv_txn *t;
    struct buf *scratch;
    struct slice range; /* The walk covers the keys that begin with these bytes. */
    struct replica_walk replica;
    struct body_walk body;
    uint64_t chunks; /* Number of full chunks so far. */
};

static void problem(struct walk *w, const char *what, struct slice key)
{
    w->totals->problems++;
    w->check->problem(w->check->ctx, what, key);
}

/* --- bodies --- */

static enum err end_body(struct walk *w)
{
    struct body_walk *b = &w->body;
    uint8_t prefix[5];
    bool dead = false;
    if (!b->open) {
        return OK;
    }
    b->open = false;
    if (b->broken) {
        return OK;
    }
    TRY(body_is_dead(w->t, b->replica, b->index, b->ordinal, &dead));
    w->totals->body_bytes += b->bytes;
    if (b->ordinal == REPL_ORDINAL_PIECE) {
        const bool is_named = !dead && (!w->replica.has_meta || b->index <= w->replica.meta.applied);
        w->replica.pieces += is_named;
        if (is_named && w->check->piece != NULL) {
            w->check->piece(w->check->ctx, b->index, b->bytes);
        }
        return OK;
    }
    w->totals->bodies++;
    key_state_prefix(b->replica, prefix);
    w->check->body(w->check->ctx, prefix, b->index, b->ordinal, b->bytes, dead);
    return OK;
}

static void chunk_problem(struct walk *w, const char *what, struct slice key)
{
    problem(w, what, key);
    w->body.broken = true;
    if (w->check->bad_chunk != NULL && key.n >= KEY_INDEX_BYTES) {
        w->check->bad_chunk(w->check->ctx, get_be64(key.p + KEY_HEAD_BYTES));
    }
}

static enum err check_chunk(struct walk *w, struct slice key, struct slice row)
{
    struct body_walk *b = &w->body;
    struct slice data;
    if (body_chunk_decode(key, row, &data) != OK) {
        chunk_problem(w, "body chunk: wrong checksum, position or size", key);
        return OK;
    }
    uint64_t index = get_be64(key.p + KEY_HEAD_BYTES);
    uint16_t ordinal = get_be16(key.p + KEY_INDEX_BYTES);
    uint32_t chunk = get_be32(key.p + KEY_BODY_BYTES);
    if (!b->open || index != b->index || ordinal != b->ordinal || w->replica.number != b->replica) {
        TRY(end_body(w));
        const struct body_walk fresh = {.open = true, .replica = w->replica.number, .index = index, .ordinal = ordinal};
        *b = fresh;
        b->next_chunk = chunk & BODY_SHORT_FIRST;
    }
    if (chunk != b->next_chunk || b->short_chunk) {
        chunk_problem(w, "body chunk: an earlier chunk is missing or too short", key);
    }
    b->next_chunk = chunk + 1;
    b->bytes += data.n;
    b->short_chunk = data.n < body_chunk_full(chunk);
    return OK;
}

/* --- log --- */

/* Entries [log_first, log_last] must all be there; each is read whole at its first row. */
static enum err check_entry(struct walk *w, struct slice key)
{
    struct replica_walk *r = &w->replica;
    struct log_entry entry;
    if (key.n == KEY_INDEX_BYTES + 2) {
        return OK; /* read with its entry */
    }
    if (key.n != KEY_INDEX_BYTES) {
        problem(w, "log row: wrong key", key);
        return OK;
    }
    uint64_t index = get_be64(key.p + KEY_HEAD_BYTES);
    enum err e = log_entry_get(w->t, r->number, index, &entry, w->scratch);
    if (e == ERR_CORRUPT) {
        problem(w, "log entry: wrong checksum or length", key);
    } else if (e != OK) {
        return e;
    }
    if (r->has_meta && (index != r->entries_next || index > r->meta.log_last)) {
        problem(w, "log entry: an earlier entry is missing, or this entry is outside the log", key);
    }
    r->entries_next = index + 1;
    w->totals->entries++;
    return OK;
}

static void check_meta(struct walk *w, struct slice key)
{
    const struct replica_walk *r = &w->replica;
    if (key.n == KEY_HEAD_BYTES && r->has_meta && r->entries_next != r->meta.log_last + 1) {
        problem(w, "meta row: the replication log ends earlier than this row records", key);
    }
}

static void check_configuration(struct walk *w, struct slice key, struct slice row)
{
    struct log_change change;
    if (log_configuration_decode(key, row, &change) != OK || raft_configuration_decodes(change.configuration) != OK) {
        problem(w, "Raft configuration: wrong checksum or content", key);
    }
}

static void check_range(struct walk *w, struct slice key, struct slice row)
{
    struct log_range range;
    if (log_range_decode(key, row, &range) != OK) {
        problem(w, "range of log entries of one Raft term: wrong checksum or length", key);
    }
}

static bool replica_is_loading(const struct walk *w, const uint8_t prefix[5])
{
    return w->check->is_loading != NULL && w->check->is_loading(w->t, prefix);
}

/* A piece row and the bytes that it names. A copy leaves out those of a dead body, and a restore sends that body's
 * tombstone last. */
static enum err check_piece(struct walk *w, struct slice key, struct slice row)
{
    struct repl_piece piece;
    uint8_t prefix[5];
    uint64_t bytes = 0;
    bool dead;
    w->replica.piece_rows++;
    if (body_piece_row_decode(key, row, &piece) != OK) {
        problem(w, "piece of a partly uploaded message body: wrong checksum or length", key);
        return OK;
    }
    key_state_prefix(get_be32(key.p), prefix);
    enum err e = repl_body_bytes(w->t, prefix, piece.index, REPL_ORDINAL_PIECE, &bytes);
    if (e != OK && e != ERR_CORRUPT) {
        return e;
    }
    TRY(body_is_dead(w->t, get_be32(key.p), get_be64(key.p + KEY_HEAD_BYTES), 0, &dead));
    if (dead && e == OK && bytes == 0) {
        w->replica.piece_rows--;
    } else if (w->check->piece_row != NULL) {
        w->check->piece_row(w->check->ctx, get_be64(key.p + KEY_HEAD_BYTES), &piece);
    }
    if (e == ERR_CORRUPT || (bytes != piece.bytes && !dead && !replica_is_loading(w, prefix))) {
        problem(w, "piece of a partly uploaded message body: its bytes are missing", key);
    }
    return OK;
}

static void end_replica(struct walk *w)
{
    struct repl_key meta = key_head(w->replica.number, 'M');
    uint8_t prefix[5];
    if (w->replica.number == 0 || w->replica.pieces == w->replica.piece_rows) {
        return;
    }
    key_state_prefix(w->replica.number, prefix);
    if (!replica_is_loading(w, prefix)) {
        problem(w, "pieces of partly uploaded message bodies are not referenced by anything", repl_key_slice(&meta));
    }
}

static void check_dead(struct walk *w, struct slice key, struct slice row)
{
    w->totals->dead_bodies++;
    if (key.n != KEY_BODY_BYTES || row.n != 8) {
        problem(w, "message body marked for deletion: wrong key or length", key);
    }
}

/* --- replicas --- */

/* Loads what the rows of a replica are compared with. */
static enum err begin_replica(struct walk *w, uint32_t number, struct slice key)
{
    struct replica_walk *r = &w->replica;
    struct log_index index;
    const struct replica_walk fresh = {.number = number};
    struct repl_key garbage = key_garbage(number);
    struct slice none;
    *r = fresh;
    if (w->check->skips != NULL && w->check->skips(w->check->ctx, number)) {
        r->skipped = true;
        return OK;
    }
    enum err e = kv_get(w->t, repl_key_slice(&garbage), &none);
    r->skipped = e == OK;
    if (e != ERR_NOTFOUND) {
        return e;
    }
    e = log_meta_get(w->t, number, &r->meta);
    if (e == ERR_CORRUPT || e == ERR_NOTFOUND) {
        problem(w, "replica: its meta row is missing or corrupt", key);
        return OK;
    }
    if (e != OK) {
        return e;
    }
    r->has_meta = true;
    r->entries_next = r->meta.log_first;
    e = log_index_load(w->t, number, &r->meta, &index);
    log_index_fini(&index);
    if (e == ERR_CORRUPT) {
        problem(w, "replica: the Raft term ranges, the Raft configurations and the meta row disagree", key);
        return OK;
    }
    return e;
}

static enum err check_volume_row(struct walk *w, struct slice key, struct slice row)
{
    uint8_t prefix[5];
    struct volume_owner owner;
    if (key.p[4] == 'I') {
        if (key.n != KEY_HEAD_BYTES || volume_owner_decode(row, &owner) != OK) {
            problem(w, "volume row: the row that says which node owns the store cannot be read", key);
        }
        return OK;
    }
    if (key.p[4] == 'V' || key.p[4] == 'K' || key.p[4] == 'H' || key.p[4] == 'G') {
        return OK; /* the first three are verified by their readers; a replica to be deleted needs no rows */
    }
    if (key.p[4] != 'R' || key.n != KEY_HEAD_BYTES + 4 || row.n != 4 || get_be32(row.p) == 0) {
        problem(w, "volume row: the row is of an unknown kind or has the wrong length", key);
        return OK;
    }
    struct shard_id shard = {.v = get_be32(key.p + KEY_HEAD_BYTES)};
    struct repl_meta meta;
    enum err e = log_meta_get(w->t, get_be32(row.p), &meta);
    if (e == ERR_NOTFOUND) {
        problem(w, "volume row: the store lists a replica of a shard, but the replica has no rows", key);
        return OK;
    }
    if (e != OK && e != ERR_CORRUPT) {
        return e;
    }
    key_state_prefix(get_be32(row.p), prefix);
    w->totals->replicas++;
    w->check->replica(w->check->ctx, shard, prefix);
    return OK;
}

static enum err check_row(struct walk *w, struct slice key, struct slice row)
{
    switch (key.p[4]) {
    case 'B':
        return check_chunk(w, key, row);
    case 'C':
        check_configuration(w, key, row);
        return OK;
    case 'L':
        return check_entry(w, key);
    case 'M':
        check_meta(w, key);
        return OK;
    case 'P':
        return check_piece(w, key, row);
    case 'Q':
        check_dead(w, key, row);
        return OK;
    case 'T':
        check_range(w, key, row);
        return OK;
    default:
        problem(w, "row of an unknown kind", key);
        return OK;
    }
}

static enum err walk_pause(const struct walk *w, uint64_t bytes)
{
    if (w->check->pause == NULL) {
        return OK;
    }
    return w->check->pause(w->check->ctx, bytes);
}

/* The state machine's rows are skipped at once, and so are all rows of a skipped replica. */
static enum err next_row(const struct walk *w, struct kv_cursor *c, struct slice *key, struct slice *row)
{
    const bool is_state = key->n >= KEY_HEAD_BYTES && key->p[4] == 'S' && get_be32(key->p) != 0;
    TRY(walk_pause(w, key->n + row->n));
    if (w->replica.skipped) {
        struct repl_key after = key_head(w->replica.number + 1, 0);
        return kv_cursor_seek(c, slice_make(after.b, 4), key, row);
    }
    if (is_state) {
        struct repl_key after = key_head(w->replica.number, 'S' + 1);
        return kv_cursor_seek(c, repl_key_slice(&after), key, row);
    }
    return kv_cursor_next(c, key, row);
}

static enum err check_any_row(struct walk *w, struct slice key, struct slice row)
{
    if (key.n < KEY_HEAD_BYTES) {
        problem(w, "row of an unknown kind", key);
        return OK;
    }
    uint32_t number = get_be32(key.p);
    if (number == 0) {
        return check_volume_row(w, key, row);
    }
    if (number != w->replica.number) {
        TRY(end_body(w));
        end_replica(w);
        TRY(begin_replica(w, number, key));
    }
    if (w->replica.skipped) {
        return OK;
    }
    if (key.p[4] != 'B') {
        TRY(end_body(w));
    }
    if (key.p[4] == 'S') {
        return OK; /* the state machine's to verify */
    }
    return check_row(w, key, row);
}

/* Shards that receive mail at the same time share the file's pages, so only the chunks of one body are adjacent. The
 * store ends a request early at a row that is already in memory, so each body has a request of its own, and another one
 * begins where FETCH_ROWS end. */
static void chunks_fetch(struct walk *w, struct kv_cursor *c, struct slice key)
{
    if (key.n != KEY_BODY_BYTES + 4 || key.p[4] != 'B' ||
        (w->replica.skipped && get_be32(key.p) == w->replica.number)) {
        return;
    }
    const uint32_t chunk = get_be32(key.p + KEY_BODY_BYTES);
    if (chunk < BODY_SHORT_FIRST && (w->chunks++ % FETCH_ROWS == 0 || chunk == 0)) {
        kv_cursor_prefetch(c, FETCH_ROWS);
    }
}

static enum err walk_rows(struct walk *w, struct kv_cursor *c)
{
    struct slice key;
    struct slice row;
    enum err e = w->range.n > 0 ? kv_cursor_seek(c, w->range, &key, &row) : kv_cursor_next(c, &key, &row);
    while (e == OK && slice_eq(slice_sub(key, 0, w->range.n), w->range)) {
        chunks_fetch(w, c, key);
        TRY(check_any_row(w, key, row));
        e = next_row(w, c, &key, &row);
    }
    if (e != OK && e != ERR_NOTFOUND) {
        return e;
    }
    TRY(end_body(w));
    end_replica(w);
    return OK;
}

static enum err walk_range(struct kv_txn *t, struct slice range, const struct repl_check *c,
                           struct repl_check_totals *out)
{
    const struct repl_check_totals none = {0};
    SCOPED_BUF(scratch, REPL_ENTRY_BYTES_MAX);
    struct walk w = {.check = c, .totals = out, .t = t, .scratch = &scratch, .range = range};
    *out = none;
    SCOPED_CURSOR(cursor);
    TRY(kv_cursor_open(t, &cursor));
    if (range.n > 0) {
        kv_cursor_within(cursor, range);
    }
    return walk_rows(&w, cursor);
}

enum err repl_check_run(struct kv_txn *t, const struct repl_check *c, struct repl_check_totals *out)
{
    return walk_range(t, slice_str(""), c, out);
}

enum err repl_check_replica(struct kv_txn *t, uint32_t replica, const struct repl_check *c,
                            struct repl_check_totals *out)
{
    const struct repl_key head = key_head(replica, 0);
    return walk_range(t, slice_make(head.b, KEY_REPLICA_BYTES), c, out);
}
