/* Bodies: the counts of references to them, their sizes, and that every octet of them can be read. */
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/pack/blob.h"
#include "replication/log/body.h"
#include "storage/check/check_internal.h"
#include "storage/mailbox/content.h"

#define BODY_READ_BYTES (2 * PACK_BLOB_RAW_MAX)

static struct body_ref ref_of(const struct counted *b)
{
    return (struct body_ref){.index = b->a, .ordinal = (uint16_t)b->b, .blob = b->blob, .bytes = (uint32_t)b->value};
}

enum err check_body_take(struct check_run *r, struct body_ref ref, bool *out_agrees)
{
    struct counted *body = counts_get(&r->bodies, ref.index, ref.ordinal);
    TRY_ALLOC(body);
    *out_agrees = body->refs == 0 || (body->value == ref.bytes && body->blob == ref.blob);
    body->refs++;
    body->value = ref.bytes;
    body->blob = ref.blob;
    return OK;
}

static enum err ref_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_run *r = ctx;
    struct counted *body = rest.n == 10 ? counts_find(&r->bodies, get_be64(rest.p), get_be16(rest.p + 8)) : NULL;
    if (body == NULL || value.n != 4) {
        check_problem_row(r, prefix, rest, "a body count that nothing refers to");
        return OK;
    }
    body->seen = true;
    if (get_le32(value.p) != body->refs || body->refs < 2) {
        check_problem_row(r, prefix, rest, "a body count is wrong");
    }
    return OK;
}

static void body_key(const struct check_run *r, struct key *k, uint8_t table, uint64_t index, uint16_t ordinal)
{
    k->n = 0;
    key_bytes(k, r->store.prefix, 4); /* the replica's number, without the state's 'S' */
    key_u8(k, table);
    key_u64(k, index);
    key_u16(k, ordinal);
}

static enum err read_body(struct check_run *r, const struct counted *b)
{
    SCOPED_BUF(bytes, BODY_READ_BYTES);
    for (uint64_t off = 0; off < b->value; off += BODY_READ_BYTES) {
        buf_reset(&bytes);
        TRY(content_body_read(&r->store, ref_of(b), off, u64_min(b->value - off, BODY_READ_BYTES), &bytes));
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
        check_problem(r, k, "a body that is referred to is not all there");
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
    body_key(r, &k, 'Q', b->a, (uint16_t)b->b);
    TRY(check_get(r, &k, &v, &dead));
    if (dead) {
        check_problem(r, &k, "a body that is referred to is marked dead");
    }
    body_key(r, &k, 'B', b->a, (uint16_t)b->b);
    if (b->refs >= 2 && !b->seen) {
        check_problem(r, &k, "a body with several references has no count");
    }
    enum err e = content_body_bytes(&r->store, ref_of(b), &bytes);
    if (e == ERR_CORRUPT && b->blob) {
        return log_damage(r, b, &k);
    }
    if (e == ERR_CORRUPT || (e == OK && bytes != b->value)) {
        check_problem(r, &k, "a body has another size than what refers to it says");
        return OK;
    }
    if (e != OK || r->cfg->skip_bodies) {
        return e;
    }
    return check_content(r, b, &k);
}

/* A body that nothing refers to is reserved for an upload, dead, or waits in the log. */
static enum err stored_body(struct check_run *r, uint64_t index, uint16_t ordinal)
{
    struct key k;
    struct slice v;
    bool dead;
    bool waits = r->cfg->applied_index != 0 && index > r->cfg->applied_index;
    r->totals.bodies++;
    if (waits || counts_find(&r->bodies, index, ordinal) != NULL || counts_find(&r->uploads, index, 0) != NULL) {
        return OK;
    }
    body_key(r, &k, 'Q', index, ordinal);
    TRY(check_get(r, &k, &v, &dead));
    if (!dead) {
        body_key(r, &k, 'B', index, ordinal);
        check_problem(r, &k, "a body that nothing refers to");
    }
    return OK;
}

static enum err chunk_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_run *r = ctx;
    if (rest.n != 14) {
        check_problem_row(r, prefix, rest, "a body chunk with a bad key");
        return OK;
    }
    r->totals.body_bytes += value.n;
    bool first = get_be32(rest.p + 10) % BODY_SHORT_FIRST == 0;
    if (!first || get_be16(rest.p + 8) == REPL_ORDINAL_PIECE) { /* replication checks references to pieces */
        return OK;
    }
    return stored_body(r, get_be64(rest.p), get_be16(rest.p + 8));
}

static enum err check_each(struct check_run *r, const struct counts *bodies)
{
    struct hmap_iter it = hmap_iter_make(&bodies->map);
    for (struct hmap_node *n = hmap_iter_next(&it); n != NULL; n = hmap_iter_next(&it)) {
        TRY(check_body(r, HMAP_ENTRY(n, struct counted, node)));
    }
    return OK;
}

enum err check_bodies(struct check_run *r)
{
    struct key k;
    key_shard(&k, &r->store, SHARD_BODY_REFS);
    TRY(check_walk(r, &k, r, ref_row));
    TRY(check_each(r, &r->bodies));
    TRY(check_each(r, &r->uploads));
    body_key(r, &k, 'B', 0, 0);
    k.n = 5; /* the table's prefix: the replica's number and 'B' */
    return check_walk(r, &k, r, chunk_row);
}
