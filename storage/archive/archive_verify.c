/* Checks packs against their rows, and repairs one bucket from the other. One listing gives the sizes of an account's
 * packs. Only a download decides that an object is missing or damaged, or that it is sound again. */
#include "proto/base/explain.h"
#include "proto/base/metrics.h"
#include "storage/archive/archive_lost.h"
#include "storage/archive/archive_steps.h"

#define BATCH_PACKS_MAX 256

METRIC_COUNTER(
    metric_cold_objects, "pillarbox_archive_cold_objects_total",
    "Number of checks that found a copy of an archive pack in an S3 storage class that cannot be read immediately.");

/* Packs of one account. */
struct batch {
    size_t n;
    struct archive_pack at[BATCH_PACKS_MAX];
    uint8_t listed[BATCH_PACKS_MAX]; /* a bit for each bucket that lists it with its size */
    uint8_t cold[BATCH_PACKS_MAX];   /* A bit for each bucket that lists the pack in a cold storage class. */
    size_t bucket;                   /* which is being listed */
};

/* ERR_NOTFOUND at the end of the table. */
static enum err batch_fill(struct archiver *x, enum archive_table table, struct archive_name from, struct batch *b)
{
    ARCHIVER_SNAPSHOT(x, s);
    for (struct account_id only = x->account; b->n < BATCH_PACKS_MAX; b->n++) {
        struct archive_pack *p = &b->at[b->n];
        TRY(archive_pack_next(&s, table, from, p));
        if (only.v != 0 && p->name.account.v != only.v) {
            break;
        }
        only = p->name.account;
        from = archive_name_after(p->name);
    }
    return OK;
}

static enum err item_match(void *ctx, const struct bucket_item *item)
{
    struct batch *b = ctx;
    struct archive_name name;
    if (!archive_object_parse(item->key, &name)) {
        return OK;
    }
    for (size_t i = 0; i < b->n; i++) {
        if (u128_eq(&b->at[i].name.id, &name.id) && b->at[i].bytes == item->bytes) {
            b->listed[i] |= (uint8_t)(1u << b->bucket);
            b->cold[i] |= (uint8_t)((unsigned)(item->cold_class != NULL) << b->bucket);
        }
    }
    return OK;
}

static enum err batch_list(struct archiver *x, struct batch *b)
{
    struct archive_object folder = archive_object_of(&b->at[0].name);
    const struct bucket_listing listing = {.prefix = folder.key, .visit = item_match, .ctx = b};
    strrchr(folder.key, '/')[1] = '\0';
    for (b->bucket = 0; b->bucket < x->buckets.n; b->bucket++) {
        TRY(x->buckets.at[b->bucket]->list(x->buckets.at[b->bucket], &listing, &x->why));
    }
    return OK;
}

/* --- one pack --- */

/* A copy in a cold storage class counts as listed only if it can be read. Other errors recur in pack_read. */
static void cold_copies_probe(struct archiver *x, struct batch *b, size_t i)
{
    const struct archive_object object = archive_object_of(&b->at[i].name);
    for (size_t bucket = 0; bucket < x->buckets.n && b->at[i].emails > 0; bucket++) {
        if ((b->cold[i] >> bucket & 1) != 0 && bucket_probe_object(x->buckets.at[bucket], object.key, &x->why) != OK) {
            b->listed[i] &= (uint8_t) ~(1u << bucket);
            buf_reset(&x->why);
        }
    }
}

/* *out: OK, ERR_NOTFOUND, ERR_CORRUPT, or ERR_COLD for a storage class that cannot be read at once. */
static enum err copy_check(struct archiver *x, size_t bucket, const struct archive_pack *pack, enum err *out)
{
    *out = archive_window_fetch_pack(&x->window, bucket, pack, &x->why);
    if (*out == ERR_CORRUPT || *out == ERR_COLD) {
        buf_reset(&x->why);
        return OK;
    }
    return store_optional(*out);
}

/* found: of both buckets, of which one has a sound copy. The window holds the second one's. */
static enum err copy_repair(struct archiver *x, const struct archive_pack *pack, enum err *found)
{
    const struct archive_object object = archive_object_of(&pack->name);
    const size_t bad = found[0] == OK;
    if (found[bad] == ERR_COLD) { /* The lifecycle rule would move a new upload too, at a cost. */
        return OK;
    }
    if (bad == 1) {
        TRY(copy_check(x, 0, pack, &found[0]));
    }
    if (found[1 - bad] != OK) {
        return OK;
    }
    TRY(archiver_claim_check(x));
    TRY(x->buckets.at[bad]->put(x->buckets.at[bad], object.key, buf_slice(&x->window.bytes), &x->why));
    TRY(copy_check(x, bad, pack, &found[bad]));
    x->report.repaired += found[bad] == OK;
    return OK;
}

static enum err findings_record(struct archiver *x, struct archive_pack pack, const enum err *found)
{
    const uint16_t before = pack.copies;
    pack.copies = 0;
    for (size_t i = 0; i < x->buckets.n; i++) {
        if (found[i] == OK) {
            pack.copies++;
            continue;
        }
        x->report.missing += found[i] == ERR_NOTFOUND;
        x->report.damaged += found[i] != ERR_NOTFOUND;
        metric_add(&metric_cold_objects, found[i] == ERR_COLD);
        TRY(buf_printf(&x->why, "%s: %s is %s", archive_bucket_name(i), archive_object_of(&pack.name).key,
                       archive_lost_reason(found[i])));
        archiver_note(x);
    }
    if (x->claim_status != OK && pack.copies > 1 && before < 2) { /* only the claim shows that the buckets are two */
        pack.copies = 1;
    }
    if (pack.copies == before) {
        return OK;
    }
    return store_optional(archiver_pack_write(x, &pack, PB__OP_ARCHIVE_PACK__STEP__CHECKED));
}

/* A pack without emails is repaired for the backups' sake. It may have been deleted with good reason, so it is not
 * reported. */
static enum err pack_read(struct archiver *x, const struct archive_pack *pack)
{
    enum err found[ARCHIVE_BUCKETS_MAX] = {OK, OK};
    for (size_t i = 0; i < x->buckets.n; i++) {
        TRY(copy_check(x, i, pack, &found[i]));
    }
    if (x->buckets.n > 1 && x->claim_status == OK && (found[0] == OK) != (found[1] == OK)) {
        const enum err e = copy_repair(x, pack, found);
        if (e != OK) {
            archiver_fail(x, e);
        }
    }
    if (pack->emails == 0) {
        return OK;
    }
    return findings_record(x, *pack, found);
}

static bool needs_reading(const struct archiver *x, struct archive_check how, const struct batch *b, size_t i)
{
    const struct archive_pack *p = &b->at[i];
    const bool is_adopted = get_le64(p->sha256) == 0; /* nobody knows its right bytes */
    if (p->state < ARCHIVE_PACK_CLOSED || (p->emails == 0 && (is_adopted || x->buckets.n == 1))) {
        return false;
    }
    return b->listed[i] != (1u << x->buckets.n) - 1 || (p->emails > 0 && p->copies < x->buckets.n) ||
           (how.read_every != 0 && (get_le32(p->name.id.b) + how.round) % how.read_every == 0);
}

enum err archive_verify(struct archiver *x, struct archive_check how, struct archive_name *io_from)
{
    struct batch b = {.n = 0};
    TRY(store_optional(batch_fill(x, how.table, *io_from, &b)));
    if (b.n == 0) {
        return ERR_NOTFOUND;
    }
    if (how.read_every != 1) {
        TRY(batch_list(x, &b));
    }
    for (size_t i = 0; i < b.n && x->window.fetched_bytes < ARCHIVE_PACK_BYTES_MAX; i++) {
        *io_from = archive_name_after(b.at[i].name);
        x->report.packs += b.at[i].state == ARCHIVE_PACK_CLOSED;
        cold_copies_probe(x, &b, i);
        if (needs_reading(x, how, &b, i)) {
            TRY(pack_read(x, &b.at[i]));
        }
    }
    return OK;
}
