/* Reads all bodies once, in the order of their keys, and compares them with the references to them by the sums of
 * struct body_bucket. Replication's check verifies the chunks, and each body is decoded while it is still in memory. */
#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "proto/pack/blob.h"
#include "replication/log/body.h"
#include "replication/log/key.h"
#include "storage/apply/restoring.h"
#include "storage/check/check_internal.h"
#include "storage/mailbox/content.h"

struct body_sweep {
    struct check_run *run;
    struct buf octets;
    struct body_ref staged; /* The staged body whose piece rows are being added up. Its index is 0 if there is none. */
    enum err err;           /* The first error of a callback that cannot return it. */
};

static void body_sweep_fini(struct body_sweep *s)
{
    buf_fini(&s->octets);
}

static uint64_t body_hash(struct body_ref ref)
{
    const uint64_t fields[] = {ref.index, ref.ordinal, ref.bytes, ref.blob};
    return hash_table_key(fields, sizeof(fields));
}

void check_body_take(struct check_run *r, struct body_ref ref)
{
    if (!r->is_repeat) {
        check_bucket_of(r, ref.index)->sum += body_hash(ref);
        check_bucket_of(r, ref.index)->entries++;
    }
}

void check_body_key(const struct check_run *r, uint8_t table, uint64_t index, uint16_t ordinal, struct key *out)
{
    out->n = 0;
    key_bytes(out, r->store.prefix, 4); /* the replica's number, without the state's 'S' */
    key_u8(out, table);
    key_u64(out, index);
    key_u16(out, ordinal);
}

bool storage_check_is_loading(struct kv_txn *t, const uint8_t prefix[5])
{
    struct store store = {.t = t};
    struct restoring_row row;
    memcpy(store.prefix, prefix, STORE_PREFIX_BYTES);
    return restoring_get(&store, &row) == OK && (row.phase == RESTORING_WIPING || row.phase == RESTORING_LOADING);
}

bool check_body_is_pending(const struct check_run *r, uint64_t index)
{
    const bool waits = r->cfg->applied_index != 0 && index > r->cfg->applied_index;
    return waits || counts_find(&r->uploads, index, 0) != NULL;
}

/* --- one body --- */

/* A count row adds the hash of its key and its body subtracts it, so a count without a body unbalances the bucket. */
static enum err body_count_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_run *r = ctx;
    (void)value;
    if (rest.n != 10) {
        check_problem_row(r, prefix, rest, "a reference count exists for a message body that nothing refers to");
    } else {
        check_bucket_of(r, get_be64(rest.p))->sum += hash_table_key(rest.p, rest.n);
    }
    return OK;
}

/* Subtracts the references that a stored body should have. */
static enum err body_subtract(struct check_run *r, struct body_ref ref)
{
    struct body_bucket *bucket = check_bucket_of(r, ref.index);
    struct key k;
    struct slice count;
    bool is_shared;
    key_shard(&k, &r->store, SHARD_BODY_REFS);
    const size_t table_bytes = k.n;
    key_u64(&k, ref.index);
    key_u16(&k, ref.ordinal);
    TRY(check_get(r, &k, &count, &is_shared));
    if (!is_shared) {
        bucket->sum -= body_hash(ref);
    } else if (count.n == 4 && get_le32(count.p) >= 2) {
        bucket->sum -= get_le32(count.p) * body_hash(ref) + hash_table_key(k.b + table_bytes, k.n - table_bytes);
    }
    return OK;
}

static enum err blob_decode(struct body_sweep *s, struct body_ref *io_ref)
{
    const struct store *store = &s->run->store;
    uint8_t scratch[BODY_SHORT_BYTES_MAX];
    struct slice first;
    struct pack_blob blob;
    TRY(repl_body_start(store->t, store->prefix, io_ref->index, io_ref->ordinal, scratch, &first));
    TRY(pack_blob_parse(first, io_ref->bytes, &blob));
    const struct body_ref ref = {
        .index = io_ref->index, .ordinal = io_ref->ordinal, .blob = true, .bytes = blob.raw_bytes};
    if (!s->run->cfg->skip_bodies) {
        buf_reset(&s->octets);
        TRY(content_body_read(store, ref, 0, ref.bytes, &s->octets));
    }
    *io_ref = ref;
    return OK;
}

/* Only a reference says whether a body is compressed. A body counts as compressed here if it decodes. If that guess is
 * wrong, the bucket does not balance, and the exact count decides. */
static enum err body_identify(struct body_sweep *s, uint64_t index, uint16_t ordinal, uint64_t bytes,
                              struct body_ref *out)
{
    bool is_blob;
    *out = (struct body_ref){.index = index, .ordinal = ordinal, .bytes = (uint32_t)bytes};
    return check_found(blob_decode(s, out), &is_blob);
}

static enum err body_take_stored(struct body_sweep *s, uint64_t index, uint16_t ordinal, uint64_t bytes)
{
    struct body_ref ref;
    TRY(body_identify(s, index, ordinal, bytes, &ref));
    if (ordinal == REPL_ORDINAL_PIECE) {
        check_bucket_of(s->run, index)->pieces_sum += body_hash(ref);
        return OK;
    }
    return body_subtract(s->run, ref);
}

static enum err staged_end(struct body_sweep *s)
{
    struct check_run *r = s->run;
    bool dead;
    if (s->staged.index == 0 || check_body_is_pending(r, s->staged.index)) {
        return OK;
    }
    TRY(body_is_dead(r->store.t, get_be32(r->store.prefix), s->staged.index, 0, &dead));
    if (dead) {
        return OK;
    }
    return body_subtract(r, s->staged);
}

/* --- the callbacks of replication's check --- */

static void sweep_note(struct body_sweep *s, enum err e)
{
    if (s->err == OK) {
        s->err = e;
    }
}

static void sweep_body(void *ctx, const uint8_t prefix[5], uint64_t index, uint16_t ordinal, uint64_t bytes, bool dead)
{
    struct body_sweep *s = ctx;
    (void)prefix;
    s->run->totals.bodies++;
    s->run->totals.body_bytes += bytes;
    if (!dead && !s->run->totals.half_restored && !check_body_is_pending(s->run, index)) {
        sweep_note(s, body_take_stored(s, index, ordinal, bytes));
    }
}

static void sweep_piece(void *ctx, uint64_t index, uint64_t bytes)
{
    struct body_sweep *s = ctx;
    s->run->totals.body_bytes += bytes;
    if (!s->run->totals.half_restored) {
        sweep_note(s, body_take_stored(s, index, REPL_ORDINAL_PIECE, bytes));
    }
}

static void sweep_piece_row(void *ctx, uint64_t staged, const struct repl_piece *piece)
{
    struct body_sweep *s = ctx;
    const struct body_ref ref = {.index = piece->index,
                                 .ordinal = REPL_ORDINAL_PIECE,
                                 .blob = piece->raw_bytes != 0,
                                 .bytes = repl_piece_span(piece->bytes, piece->raw_bytes)};
    if (staged != s->staged.index) {
        sweep_note(s, staged_end(s));
        s->staged = (struct body_ref){.index = staged};
    }
    check_bucket_of(s->run, piece->index)->pieces_sum -= body_hash(ref);
    if (piece->offset == s->staged.bytes) {
        s->staged.bytes += ref.bytes;
    } else {
        check_bucket_of(s->run, staged)->is_suspect = true;
    }
}

static void sweep_bad_chunk(void *ctx, uint64_t index)
{
    check_bucket_of(((struct body_sweep *)ctx)->run, index)->is_suspect = true;
}

static void sweep_problem(void *ctx, const char *what, struct slice key)
{
    const struct check_run *r = ((struct body_sweep *)ctx)->run;
    if (r->cfg->log_finding != NULL) {
        r->cfg->log_finding(r->cfg->ctx, &(struct check_finding){.key = key, .what = what});
    }
}

static enum err sweep_pause(void *ctx, uint64_t bytes)
{
    struct body_sweep *s = ctx;
    TRY(s->err);
    return check_pause(s->run, bytes);
}

/* --- the sweep --- */

enum err check_log_and_bodies(struct check_run *r)
{
    SCOPED(body_sweep_fini) struct body_sweep s = {.run = r};
    const struct repl_check check = {.ctx = &s,
                                     .problem = sweep_problem,
                                     .body = sweep_body,
                                     .is_loading = storage_check_is_loading,
                                     .piece = sweep_piece,
                                     .piece_row = sweep_piece_row,
                                     .bad_chunk = sweep_bad_chunk,
                                     .pause = sweep_pause};
    buf_init(&s.octets, 2 * PACK_BLOB_RAW_MAX);
    r->totals.step = CHECK_STEP_BODIES;
    TRY(repl_check_replica(r->store.t, get_be32(r->store.prefix), &check, &r->totals.log));
    TRY(s.err);
    return staged_end(&s);
}

/* A piece that does not fit its row makes the staged body suspect. */
static enum err piece_row_blame(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_run *r = ctx;
    struct repl_piece piece;
    struct key k = *prefix;
    key_bytes(&k, rest.p, rest.n);
    if (body_piece_row_decode(key_slice(&k), value, &piece) == OK && check_bucket_of(r, piece.index)->pieces_sum != 0) {
        check_bucket_of(r, get_be64(rest.p))->is_suspect = true;
    }
    return OK;
}

enum err check_body_sweep(struct check_run *r)
{
    struct key k;
    bool pieces_differ = false;
    key_shard(&k, &r->store, SHARD_BODY_REFS);
    TRY(check_walk(r, &k, r, body_count_row));
    TRY(check_log_and_bodies(r));
    for (struct body_bucket *b = r->buckets; b < r->buckets + BODY_BUCKETS; b++) {
        b->is_suspect = b->is_suspect || b->sum != 0;
        pieces_differ = pieces_differ || b->pieces_sum != 0;
    }
    if (!pieces_differ) {
        return OK;
    }
    check_body_key(r, 'P', 0, 0, &k);
    k.n = KEY_HEAD_BYTES;
    return check_walk(r, &k, r, piece_row_blame);
}
