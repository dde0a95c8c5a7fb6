/* The exact check of some bodies: their counts of references, their sizes, and that every octet of them can be read. It
 * covers uploads, and the buckets that check_body_sweep.c has left out of balance. */
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/pack/blob.h"
#include "replication/log/body.h"
#include "storage/apply/scrub_row.h"
#include "storage/check/check_internal.h"
#include "storage/mailbox/content.h"

#define BODY_READ_BYTES (2 * PACK_BLOB_RAW_MAX)
#define ROUND_ENTRIES 1000000 /* counters of one round, unless a single bucket needs more */

/* One round of the exact count. It covers the suspect buckets from `first` to just before `end`. */
struct recount {
    struct check_run *run;
    size_t first;
    size_t end;
    struct counts bodies; /* (index, ordinal): references; value = bytes */
};

static void recount_fini(struct recount *c)
{
    counts_fini(&c->bodies);
}

static bool recount_covers(const struct recount *c, uint64_t index)
{
    const size_t at = index % BODY_BUCKETS;
    return at >= c->first && at < c->end && c->run->buckets[at].is_suspect;
}

static struct body_ref ref_of(const struct counted *b)
{
    return (struct body_ref){.index = b->a, .ordinal = (uint16_t)b->b, .blob = b->blob, .bytes = (uint32_t)b->value};
}

static enum err referrer_count(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct recount *c = ctx;
    struct body_ref ref;
    if (!storage_row_body(rest, value, &ref) || !recount_covers(c, ref.index)) {
        return OK;
    }
    struct counted *body = counts_get(&c->bodies, ref.index, ref.ordinal);
    TRY_ALLOC(body);
    if (body->refs > 0 && (body->value != ref.bytes || body->blob != ref.blob)) {
        check_problem_row(c->run, prefix, rest, "a message body is referenced with two different sizes or formats");
    }
    body->refs++;
    body->value = ref.bytes;
    body->blob = ref.blob;
    return OK;
}

/* The sweep has reported keys of another length. */
static enum err ref_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct recount *c = ctx;
    if (rest.n != 10 || !recount_covers(c, get_be64(rest.p))) {
        return OK;
    }
    struct counted *body = counts_find(&c->bodies, get_be64(rest.p), get_be16(rest.p + 8));
    if (body == NULL || value.n != 4) {
        check_problem_row(c->run, prefix, rest, "a reference count exists for a message body that nothing refers to");
        return OK;
    }
    body->seen = true;
    if (get_le32(value.p) != body->refs || body->refs < 2) {
        check_problem_row(c->run, prefix, rest, "a message body's reference count is wrong");
    }
    return OK;
}

static enum err read_body(struct check_run *r, const struct counted *b)
{
    SCOPED_BUF(bytes, BODY_READ_BYTES);
    for (uint64_t off = 0; off < b->value; off += BODY_READ_BYTES) {
        buf_reset(&bytes);
        TRY(content_body_read(&r->store, ref_of(b), off, u64_min(b->value - off, BODY_READ_BYTES), &bytes));
        TRY(check_pause(r, bytes.len));
    }
    return OK;
}

/* Reads the rows without decoding them. */
static enum err read_stored(struct check_run *r, const struct counted *b)
{
    uint32_t raw_bytes = 0;
    SCOPED_BUF(chunk, BODY_READ_BYTES);
    for (uint64_t off = 0; off < b->value; off += repl_piece_span((uint32_t)chunk.len, raw_bytes)) {
        buf_reset(&chunk);
        TRY(content_chunk(&r->store, ref_of(b), off, &chunk, &raw_bytes));
    }
    return OK;
}

/* Sound rows mean that the disk is not to blame, and that all replicas have the same damage. */
static enum err log_damage(struct check_run *r, const struct counted *b, const struct key *k)
{
    bool sound;
    TRY(check_found(read_stored(r, b), &sound));
    check_problem(r, k, sound ? "a compressed body does not decode" : "a body's checksum is wrong");
    return OK;
}

static enum err check_content(struct check_run *r, const struct counted *b, const struct key *k)
{
    enum err e = read_body(r, b);
    if (e == ERR_CORRUPT) {
        return log_damage(r, b, k);
    }
    if (e == ERR_NOTFOUND) {
        check_problem(r, k, "a referenced body is missing or incomplete");
        return OK;
    }
    return e;
}

static enum err check_body(struct check_run *r, const struct counted *b)
{
    struct key k;
    struct slice v;
    uint64_t bytes;
    bool dead;
    check_body_key(r, 'Q', b->a, (uint16_t)b->b, &k);
    TRY(check_get(r, &k, &v, &dead));
    if (dead) {
        check_problem(r, &k, "a message body that is still referenced is marked for deletion");
    }
    check_body_key(r, 'B', b->a, (uint16_t)b->b, &k);
    if (b->refs >= 2 && !b->seen) {
        check_problem(r, &k, "a message body with several references has no reference count");
    }
    enum err e = content_body_bytes(&r->store, ref_of(b), &bytes);
    if (e == ERR_CORRUPT && b->blob) {
        return log_damage(r, b, &k);
    }
    if (e == ERR_CORRUPT || (e == OK && bytes != b->value)) {
        check_problem(r, &k, "a message body's size differs from the size in its reference");
        return OK;
    }
    if (e != OK || r->cfg->skip_bodies) {
        return e;
    }
    return check_content(r, b, &k);
}

/* A body that nothing refers to is reserved for an upload, dead, or waits in the log. */
static enum err stored_body(struct recount *c, uint64_t index, uint16_t ordinal)
{
    struct check_run *r = c->run;
    struct key k;
    struct slice v;
    bool dead;
    if (check_body_is_pending(r, index) || counts_find(&c->bodies, index, ordinal) != NULL) {
        return OK;
    }
    check_body_key(r, 'Q', index, ordinal, &k);
    TRY(check_get(r, &k, &v, &dead));
    if (!dead) {
        check_body_key(r, 'B', index, ordinal, &k);
        check_problem(r, &k, "a body is stored that nothing refers to");
    }
    return OK;
}

/* Replication checks the references to pieces. */
static enum err chunk_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    (void)prefix;
    (void)value;
    if (rest.n != 14 || get_be32(rest.p + 10) % BODY_SHORT_FIRST != 0 || get_be16(rest.p + 8) == REPL_ORDINAL_PIECE ||
        !recount_covers(ctx, get_be64(rest.p))) {
        return OK;
    }
    return stored_body(ctx, get_be64(rest.p), get_be16(rest.p + 8));
}

static enum err check_each(struct check_run *r, const struct counts *bodies)
{
    struct hmap_iter it = hmap_iter_make(&bodies->map);
    for (struct hmap_node *n = hmap_iter_next(&it); n != NULL; n = hmap_iter_next(&it)) {
        TRY(check_body(r, HMAP_ENTRY(n, struct counted, node)));
        TRY(check_pause(r, 0));
    }
    return OK;
}

static enum err recount_round(struct check_run *r, size_t first, size_t end)
{
    SCOPED(recount_fini) struct recount c = {.run = r, .first = first, .end = end};
    struct key k = {.n = 0};
    counts_init(&c.bodies);
    r->totals.step = CHECK_STEP_REFERENCES;
    key_bytes(&k, r->store.prefix, STORE_PREFIX_BYTES);
    TRY(check_walk(r, &k, &c, referrer_count));
    key_shard(&k, &r->store, SHARD_BODY_REFS);
    TRY(check_walk(r, &k, &c, ref_row));
    TRY(check_each(r, &c.bodies));
    check_body_key(r, 'B', 0, 0, &k);
    k.n = 5; /* the table's prefix: the replica's number and 'B' */
    return check_walk(r, &k, &c, chunk_row);
}

enum err check_bodies(struct check_run *r)
{
    size_t first = 0;
    uint64_t entries = 0;
    TRY(check_each(r, &r->uploads));
    for (size_t end = 1; end <= BODY_BUCKETS; end++) {
        const struct body_bucket *b = &r->buckets[end - 1];
        entries += b->is_suspect ? b->entries + 1 : 0;
        if (entries >= ROUND_ENTRIES || (end == BODY_BUCKETS && entries > 0)) {
            TRY(recount_round(r, first, end));
            first = end;
            entries = 0;
        }
    }
    return OK;
}
