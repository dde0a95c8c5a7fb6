#include "storage/archive/archive_buckets.h"

#include <inttypes.h>
#include <stdio.h>

#include "proto/base/bytes.h"
#include "proto/base/explain.h"
#include "proto/base/hash.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

/* One line: the cluster's id, the time, the bucket's number then, a checksum of the time, and maybe "promoted". From
 * LEVEL_OWNERSHIP on the checksum is inverted, so that a copy with an older release no longer takes the claim as its
 * own. */
#define OWNER_KEY "owner"
#define OWNER_BYTES_MAX 256

const char *archive_bucket_name(size_t bucket)
{
    static const char *const names[ARCHIVE_BUCKETS_MAX] = {"archive.url", "archive.second_url"};
    return names[bucket];
}

void archive_buckets_cancel(const struct archive_buckets *b)
{
    for (size_t i = 0; i < b->n; i++) {
        b->at[i]->cancel(b->at[i]);
    }
}

void archive_buckets_close(struct archive_buckets *b)
{
    for (; b->n > 0; b->n--) {
        b->at[b->n - 1]->close(b->at[b->n - 1]);
    }
}

/* --- names --- */

struct archive_object archive_object_of(const struct archive_name *pack)
{
    struct archive_object object;
    char id[33];
    u128_hex(&pack->id, id);
    snprintf(object.key, sizeof(object.key), ARCHIVE_PACKS_PREFIX "%" PRIu64 "/%s", pack->account.v, id);
    return object;
}

bool archive_object_parse(const char *key, struct archive_name *out)
{
    struct slice rest = slice_str(key);
    piece_take(&rest, '/');
    return slice_u64(piece_take(&rest, '/'), &out->account.v) == OK && u128_from_hex(rest, &out->id) == OK &&
           out->account.v != 0 && out->account.v != UINT64_MAX && strcmp(archive_object_of(out).key, key) == 0;
}

/* --- the claim --- */

static uint32_t claim_checksum(const struct archive_claim *claim)
{
    return crc32c(0, &claim->claimed_ms, sizeof(claim->claimed_ms));
}

static enum err owner_get(struct bucket *b, struct archive_owner *out, struct buf *why)
{
    struct archive_claim claim = {.claimed_ms = 0};
    uint64_t checksum;
    SCOPED_BUF(text, OWNER_BYTES_MAX);
    const enum err e = b->get(b, OWNER_KEY, &text, why);
    *out = (struct archive_owner){.exists = e != ERR_NOTFOUND};
    if (e == ERR_NOTFOUND || e == ERR_LIMIT) {
        return OK;
    }
    TRY(e);
    struct slice rest = slice_trim(buf_slice(&text));
    if (u128_from_hex(piece_take(&rest, ' '), &claim.cluster) == OK &&
        slice_u64(piece_take(&rest, ' '), &claim.claimed_ms) == OK &&
        slice_u64(piece_take(&rest, ' '), &out->bucket) == OK && slice_u64(piece_take(&rest, ' '), &checksum) == OK &&
        (checksum == claim_checksum(&claim) || checksum == (uint32_t)~claim_checksum(&claim))) {
        const uint64_t parts[] = {get_le64(claim.cluster.b), claim.claimed_ms, out->bucket};
        out->identity = hash_stable(parts, sizeof(parts));
        claim.has_records = checksum != claim_checksum(&claim);
        claim.promoted = rest.n > 0;
        out->claim = claim;
        out->is_readable = true;
    }
    return OK;
}

static enum err owner_put(struct bucket *b, uint64_t number, const struct archive_claim *claim, struct buf *why)
{
    char id[33];
    const uint32_t checksum = claim->has_records ? ~claim_checksum(claim) : claim_checksum(claim);
    SCOPED_BUF(text, OWNER_BYTES_MAX);
    u128_hex(&claim->cluster, id);
    TRY(buf_printf(&text, "%s %" PRIu64 " %" PRIu64 " %" PRIu32 "%s\n", id, claim->claimed_ms, number, checksum,
                   claim->promoted ? " promoted" : ""));
    return b->put(b, OWNER_KEY, buf_slice(&text), why);
}

void archive_owners_upgrade(const struct archive_buckets *b, const struct archive_owner *owners)
{
    SCOPED_BUF(ignored, BUCKET_KEY_BYTES);
    for (size_t i = 0; i < b->n; i++) {
        struct archive_claim claim = owners[i].claim;
        if (owners[i].is_readable && !claim.has_records) {
            claim.has_records = true;
            (void)!owner_put(b->at[i], owners[i].bucket, &claim, &ignored);
        }
    }
}

enum err archive_owners_read(const struct archive_buckets *b, struct archive_owner *out, struct buf *why)
{
    for (size_t i = 0; i < b->n; i++) {
        TRY(owner_get(b->at[i], &out[i], why));
    }
    return OK;
}

/* Two URLs may lead to one bucket, which must not pass for two copies. It may also have been copied with its claim. */
static bool owners_are_one(const struct archive_buckets *b, const struct archive_owner *o)
{
    return b->n > 1 && o[0].bucket == o[1].bucket && o[0].claim.claimed_ms == o[1].claim.claimed_ms;
}

enum err archive_owner_explain(size_t bucket, const struct archive_owner *o, struct buf *why)
{
    char id[33];
    if (!o->exists) {
        return EXPLAIN(why, ERR_AUTHZ,
                       "the bucket of %s is not claimed by any cluster: run `pillarbox ctl archive claim`",
                       archive_bucket_name(bucket));
    }
    if (!o->is_readable) {
        return EXPLAIN(why, ERR_AUTHZ,
                       "the object `" OWNER_KEY "` in the bucket of %s is damaged: if no other cluster uses the "
                       "bucket, run `pillarbox ctl archive claim --force`",
                       archive_bucket_name(bucket));
    }
    u128_hex(&o->claim.cluster, id);
    return EXPLAIN(why, ERR_AUTHZ,
                   "the bucket of %s is claimed by another cluster, %s. If this cluster has replaced that one, run "
                   "`pillarbox ctl archive claim --force`",
                   archive_bucket_name(bucket), id);
}

enum err archive_claim_read(const struct archive_buckets *b, const struct u128 *cluster, struct archive_claim *out,
                            struct buf *why)
{
    struct archive_owner o[ARCHIVE_BUCKETS_MAX] = {0};
    struct archive_claim latest = {.cluster = *cluster};
    TRY(archive_owners_read(b, o, why));
    for (size_t i = 0; i < b->n; i++) {
        if (!o[i].exists || (i > 0 && owners_are_one(b, o))) {
            return archive_owner_explain(i, &(struct archive_owner){.exists = false}, why);
        }
        if (!u128_eq(&o[i].claim.cluster, cluster)) {
            return archive_owner_explain(i, &o[i], why);
        }
        latest.claimed_ms = u64_max(latest.claimed_ms, o[i].claim.claimed_ms);
        latest.promoted = latest.promoted || o[i].claim.promoted;
    }
    *out = latest;
    return OK;
}

enum err archive_claim_write(const struct archive_buckets *b, const struct archive_claim *claim, bool force,
                             struct buf *why)
{
    struct archive_owner o[ARCHIVE_BUCKETS_MAX] = {0};
    TRY(archive_owners_read(b, o, why));
    for (size_t i = 0; i < b->n; i++) {
        if (o[i].exists && !u128_eq(&o[i].claim.cluster, &claim->cluster) && !force && !claim->has_records) {
            return archive_owner_explain(i, &o[i], why);
        }
    }
    for (size_t i = 0; i < b->n; i++) {
        if (o[i].exists && !force && (i == 0 || !owners_are_one(b, o))) {
            continue;
        }
        const size_t said = why->len;
        const enum err e = owner_put(b->at[i], i + 1, claim, why);
        if (e != ERR_PERM || !o[i].exists || !claim->has_records) {
            TRY(e);
        }
        buf_truncate(why, said);
    }
    TRY(archive_owners_read(b, o, why));
    if (o[0].exists && owners_are_one(b, o)) {
        return EXPLAIN(why, ERR_INVAL, "archive.url and archive.second_url lead to the same bucket");
    }
    return OK;
}
