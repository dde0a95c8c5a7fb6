#include "storage/backup/failover/promotions.h"

#include <stdio.h>

#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/base/plant.h"
#include "proto/base/scope.h"
#include "storage/mailbox/ahead.h"

#define FOLDER "promotions/"
#define RESTORES ".restores/"
#define RANGES_A_NUMBER 2 /* a drill skips one range, which no promotion may take */
#define NUMBER_MAX (AHEAD_RANGES_MAX / RANGES_A_NUMBER)
#define UIDS_PER_NUMBER ((uint64_t)RANGES_A_NUMBER * AHEAD_UIDS)
/* A restore's number is its position: all the UIDs that it and its ancestors have skipped. Higher positions are kept
 * for promotions. */
#define POSITION_MAX (800 * UIDS_PER_NUMBER)
#define TRIES_MAX 5
#define CONTENT_BYTES_MAX 4096

struct promotion {
    uint64_t number;
    struct u128 cluster;
    struct u128 replaced;
};

/* What all records say of one cluster. */
struct history {
    const struct u128 *cluster;
    uint64_t number_max;
    uint64_t second; /* The second highest number. */
    bool is_named;
    uint64_t number; /* of its own last promotion */
    struct promotion latest;
    struct promotion direct; /* The last record that names the cluster as the replaced one. */
    bool is_tied;            /* another record has the same number */
};

static const char *record_name(const char *folder, const struct promotion *p, char out[BACKUP_OBJECT_NAME_BYTES])
{
    char cluster[33];
    char replaced[33];
    u128_hex(&p->cluster, cluster);
    u128_hex(&p->replaced, replaced);
    snprintf(out, BACKUP_OBJECT_NAME_BYTES, "%s%04u-%s-%s", folder, (unsigned)p->number, cluster, replaced);
    return out;
}

static enum err record_seen(void *ctx, const struct bucket_item *item)
{
    struct history *h = ctx;
    struct slice rest = slice_str(item->key);
    struct promotion p;
    (void)piece_cut(&rest, '/');
    if (slice_u64(piece_cut(&rest, '-'), &p.number) != OK || p.number == 0 || p.number > h->number_max ||
        u128_from_hex(piece_cut(&rest, '-'), &p.cluster) != OK || u128_from_hex(rest, &p.replaced) != OK) {
        return OK;
    }
    h->is_named = h->is_named || u128_eq(&p.cluster, h->cluster) || u128_eq(&p.replaced, h->cluster);
    if (u128_eq(&p.cluster, h->cluster)) {
        h->number = u64_max(h->number, p.number);
    }
    if (u128_eq(&p.replaced, h->cluster) && p.number > h->direct.number) {
        h->direct = p;
    }
    h->second = u64_max(h->second, u64_min(p.number, h->latest.number));
    if (p.number >= h->latest.number) {
        h->is_tied = p.number == h->latest.number;
        h->latest = p;
    }
    return OK;
}

static enum err promotions_history_read(const struct backup_objects *root, const char *folder,
                                        const struct u128 *cluster, struct history *out, struct buf *why)
{
    const struct bucket_listing listing = {.prefix = folder, .visit = record_seen, .ctx = out};
    *out =
        (struct history){.cluster = cluster, .number_max = strcmp(folder, RESTORES) == 0 ? POSITION_MAX : NUMBER_MAX};
    return backup_objects_list(root, &listing, why);
}

static const char *key_copy_name(const struct promotion *p, uint64_t key_id, char out[BACKUP_OBJECT_NAME_BYTES])
{
    const size_t n = strlen(record_name(FOLDER, p, out));
    snprintf(out + n, BACKUP_OBJECT_NAME_BYTES - n, ".%08x", (unsigned)(key_id >> 32));
    return out;
}

/* Returns whether one of the keys decrypts the record or one of its copies. */
static bool record_is_proven(const struct backup_objects *root, const struct promotion *p)
{
    char name[BACKUP_OBJECT_NAME_BYTES];
    SCOPED_BUF(content, CONTENT_BYTES_MAX);
    SCOPED_BUF(ignored, CONTENT_BYTES_MAX);
    bool is_proven = backup_objects_get(root, record_name(FOLDER, p, name), &content, &ignored) == OK;
    for (size_t i = 0; i < root->keys->n && !is_proven; i++) {
        is_proven = backup_objects_get(root, key_copy_name(p, root->keys->keys[i].id, name), &content, &ignored) == OK;
    }
    return is_proven;
}

enum err promotions_find_successor(const struct backup_objects *root, const struct u128 *cluster,
                                   struct u128 *out_successor, bool *out_found, struct buf *why)
{
    char name[BACKUP_OBJECT_NAME_BYTES];
    struct history h;
    SCOPED_BUF(content, CONTENT_BYTES_MAX);
    TRY(promotions_history_read(root, FOLDER, cluster, &h, why));
    *out_successor = h.latest.cluster;
    *out_found = h.is_named && h.number != h.latest.number;
    if (!*out_found || record_is_proven(root, &h.latest) ||
        (h.direct.number > h.number && record_is_proven(root, &h.direct))) {
        return OK;
    }
    const enum err e = backup_objects_get(root, record_name(FOLDER, &h.latest, name), &content, why);
    if (e == ERR_CORRUPT) {
        return EXPLAIN(why, ERR_AUTH,
                       ", or its key is not in backup.key_file. The record says that the cluster has been replaced");
    }
    return e;
}

/* Buckets have no lock. Of two sites that write the same number, at least one then sees both, and takes another. */
enum err promotions_add(const struct backup_objects *root, const struct u128 *cluster, const struct u128 *replaced,
                        uint32_t *out_ranges, struct buf *why)
{
    char name[BACKUP_OBJECT_NAME_BYTES];
    SCOPED_BUF(content, CONTENT_BYTES_MAX);
    struct history restores;
    TRY(promotions_history_read(root, RESTORES, replaced, &restores, why));
    for (int tries = 0; tries < TRIES_MAX; tries++) {
        struct history h;
        TRY(promotions_history_read(root, FOLDER, replaced, &h, why));
        if (u128_eq(&h.latest.cluster, cluster) && u128_eq(&h.latest.replaced, replaced) && !h.is_tied &&
            backup_objects_get(root, record_name(FOLDER, &h.latest, name), &content, why) == OK) {
            *out_ranges = RANGES_A_NUMBER;
            if (!planted(PLANT_PROMOTE_ONE_RANGE)) {
                const uint64_t from = u64_max(h.number * RANGES_A_NUMBER, restores.number / AHEAD_UIDS);
                *out_ranges = (uint32_t)u64_max(u64_minus(h.latest.number * RANGES_A_NUMBER, from), RANGES_A_NUMBER);
            }
            return OK;
        }
        buf_reset(why);
        const struct promotion own = {
            u64_max(h.latest.number, (restores.latest.number + AHEAD_UIDS) / UIDS_PER_NUMBER) + 1, *cluster, *replaced};
        if (own.number > NUMBER_MAX) {
            return backup_objects_explain(root, FOLDER, ERR_LIMIT,
                                          "has used up all numbers for recording promotions of standby sites", why);
        }
        TRY(backup_objects_put(root, record_name(FOLDER, &own, name), slice_str("promoted"), why));
    }
    return backup_objects_explain(root, FOLDER, ERR_LOCKED,
                                  "cannot record the promotion: another site is being promoted, or the backup bucket "
                                  "does not keep the record that was written",
                                  why);
}

enum err promotions_copy_for_keys(const struct backup_objects *root, struct buf *why)
{
    char name[BACKUP_OBJECT_NAME_BYTES];
    const struct u128 nobody = {{0}};
    struct history h;
    struct backup_objects with_one_key = *root;
    SCOPED(keyring_fini) struct keyring one = {.n = 1};
    with_one_key.keys = &one;
    TRY(promotions_history_read(root, FOLDER, &nobody, &h, why));
    for (size_t i = 1; i < root->keys->n; i++) {
        one.keys[0] = root->keys->keys[i];
        if (!record_is_proven(&with_one_key, &h.latest)) {
            TRY(backup_objects_put(&with_one_key, key_copy_name(&h.latest, one.keys[0].id, name), slice_str("promoted"),
                                   why));
        }
    }
    return OK;
}

/* Returns the position after the highest recorded one. It keeps a part of `least`, which comes from the clock, so that
 * restores from two copies of a backup differ although neither sees the other's record. */
static uint64_t position_next(uint64_t from, uint64_t highest, uint32_t least)
{
    if (highest == from) {
        return from + least;
    }
    return u64_max(from + least, highest + UIDS_PER_NUMBER + least % AHEAD_UIDS);
}

enum err promotions_add_restore(const struct backup_objects *root, const struct u128 *cluster,
                                const struct u128 *source, uint32_t *io_uids, struct buf *why)
{
    char name[BACKUP_OBJECT_NAME_BYTES];
    const uint32_t least = *io_uids;
    struct history promoted;
    TRY(promotions_history_read(root, FOLDER, source, &promoted, why));
    for (int tries = 0; tries < TRIES_MAX; tries++) {
        struct history h;
        TRY(promotions_history_read(root, RESTORES, source, &h, why));
        const uint64_t from = u64_max(h.number, promoted.number * UIDS_PER_NUMBER);
        const uint64_t highest = u64_max(h.latest.number, promoted.latest.number * UIDS_PER_NUMBER);
        *io_uids = (uint32_t)(highest - from);
        if (tries > 0 && u128_eq(&h.latest.cluster, cluster) && h.latest.number >= h.second + AHEAD_UIDS) {
            return OK;
        }
        *io_uids += least; /* This result stands if the restore cannot be recorded. */
        if (cluster == NULL) {
            return OK;
        }
        const struct promotion own = {position_next(from, highest, least), *cluster, *source};
        if (own.number > POSITION_MAX) {
            return backup_objects_explain(root, RESTORES, ERR_LIMIT, "has used up all numbers for recording restores",
                                          why);
        }
        TRY(root->bucket->put(root->bucket, record_name(RESTORES, &own, name), slice_str("restored\n"), why));
    }
    return backup_objects_explain(root, RESTORES, ERR_LOCKED,
                                  "cannot reserve UIDs because other restores keep reserving the same range", why);
}
