#include "storage/backup/failover/promotions.h"

#include <stdio.h>

#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/base/plant.h"
#include "proto/base/scope.h"
#include "storage/mailbox/ahead.h"

#define FOLDER "promotions/"
#define RANGES_A_NUMBER 2 /* a restore and a drill skip one range, which no promotion may take */
#define NUMBER_MAX (AHEAD_RANGES_MAX / RANGES_A_NUMBER)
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
    bool is_named;
    uint64_t number; /* of its own last promotion */
    struct promotion latest;
    bool is_tied; /* another record has the same number */
};

static const char *name_of(const struct promotion *p, char out[BACKUP_OBJECT_NAME_BYTES])
{
    char cluster[33];
    char replaced[33];
    u128_hex(&p->cluster, cluster);
    u128_hex(&p->replaced, replaced);
    snprintf(out, BACKUP_OBJECT_NAME_BYTES, FOLDER "%04u-%s-%s", (unsigned)p->number, cluster, replaced);
    return out;
}

static enum err record_seen(void *ctx, const struct bucket_item *item)
{
    struct history *h = ctx;
    struct slice rest = slice_str(item->key + strlen(FOLDER));
    struct promotion p;
    if (slice_u64(piece_cut(&rest, '-'), &p.number) != OK || p.number == 0 || p.number > NUMBER_MAX ||
        u128_from_hex(piece_cut(&rest, '-'), &p.cluster) != OK || u128_from_hex(rest, &p.replaced) != OK) {
        return OK;
    }
    h->is_named = h->is_named || u128_eq(&p.cluster, h->cluster) || u128_eq(&p.replaced, h->cluster);
    if (u128_eq(&p.cluster, h->cluster)) {
        h->number = u64_max(h->number, p.number);
    }
    if (p.number >= h->latest.number) {
        h->is_tied = p.number == h->latest.number;
        h->latest = p;
    }
    return OK;
}

static enum err promotions_history_read(const struct backup_objects *root, const struct u128 *cluster,
                                        struct history *out, struct buf *why)
{
    const struct bucket_listing listing = {.prefix = FOLDER, .visit = record_seen, .ctx = out};
    *out = (struct history){.cluster = cluster};
    return backup_objects_list(root, &listing, why);
}

enum err promotions_find_successor(const struct backup_objects *root, const struct u128 *cluster,
                                   struct u128 *out_successor, bool *out_found, struct buf *why)
{
    char name[BACKUP_OBJECT_NAME_BYTES];
    struct history h;
    SCOPED_BUF(content, CONTENT_BYTES_MAX);
    TRY(promotions_history_read(root, cluster, &h, why));
    *out_successor = h.latest.cluster;
    *out_found = h.is_named && h.number != h.latest.number;
    if (!*out_found) {
        return OK;
    }
    const enum err e = backup_objects_get(root, name_of(&h.latest, name), &content, why);
    if (e == ERR_CORRUPT) {
        return EXPLAIN(why, ERR_AUTH,
                       ", or its key is not in backup.key_file. It says that the cluster has been replaced");
    }
    return e;
}

/* Buckets have no lock. Of two sites that write the same number, at least one then sees both, and takes another. */
enum err promotions_add(const struct backup_objects *root, const struct u128 *cluster, const struct u128 *replaced,
                        uint32_t *out_ranges, struct buf *why)
{
    char name[BACKUP_OBJECT_NAME_BYTES];
    SCOPED_BUF(content, CONTENT_BYTES_MAX);
    for (int tries = 0; tries < TRIES_MAX; tries++) {
        struct history h;
        TRY(promotions_history_read(root, replaced, &h, why));
        if (u128_eq(&h.latest.cluster, cluster) && u128_eq(&h.latest.replaced, replaced) && !h.is_tied &&
            backup_objects_get(root, name_of(&h.latest, name), &content, why) == OK) {
            *out_ranges = RANGES_A_NUMBER;
            if (!planted(PLANT_PROMOTE_ONE_RANGE)) {
                *out_ranges *= (uint32_t)(h.latest.number - h.number);
            }
            return OK;
        }
        buf_reset(why);
        const struct promotion own = {h.latest.number + 1, *cluster, *replaced};
        if (own.number > NUMBER_MAX) {
            return backup_objects_explain(root, FOLDER, ERR_LIMIT, "has used up all numbers", why);
        }
        TRY(backup_objects_put(root, name_of(&own, name), slice_str("promoted"), why));
    }
    return backup_objects_explain(root, FOLDER, ERR_LOCKED,
                                  "another site is being promoted, or the bucket does not keep the record", why);
}
