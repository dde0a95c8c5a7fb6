/* The shard's index of parcels: one row for each, ordered by site, subqueue, due time and id. So the parcels of one
 * site are never read on the way to those of another, and ready parcels of one account lie together. */
#pragma once

#include "storage/queue/parcel.h"

/* The subqueues of a site. Those from 0 to PARCEL_PRIORITIES - 1 have the ready parcels of that priority. */
#define SUBQUEUE_WAITING 8
#define SUBQUEUE_LEASED 9
#define SUBQUEUE_HELD 10
/* Leased parcels lie under this site, whatever their own: one range has all leases of the shard. */
#define QUEUE_INDEX_SITE_LEASES 0

struct queue_index_entry {
    /* The key, in the order of sorting. */
    uint64_t site;
    uint8_t subqueue;
    uint64_t due_ms; /* 0 but in SUBQUEUE_WAITING and SUBQUEUE_LEASED */
    struct parcel_id id;
    /* The value. */
    uint64_t aged_ms; /* parcel_aged_ms */
};

struct queue_index_entry queue_index_entry_of(struct parcel_id id, const struct parcel_row *row);
void queue_index_key(struct key *k, const struct store *s, const struct queue_index_entry *e);
/* rest: the key behind the table's letter. ERR_CORRUPT. */
MUST_CHECK enum err queue_index_decode(struct slice rest, struct slice value, struct queue_index_entry *out);
MUST_CHECK enum err queue_index_put(const struct store *s, struct parcel_id id, const struct parcel_row *row);
MUST_CHECK enum err queue_index_del(const struct store *s, struct parcel_id id, const struct parcel_row *row);

/* A walk over the whole index; scan_close ends it. Steps give ERR_NOTFOUND at its ends. */
MUST_CHECK enum err queue_index_open(struct scan *sc, const struct store *s);
/* The first entry at or behind the key of `at`. */
MUST_CHECK enum err queue_index_seek(struct scan *sc, const struct queue_index_entry *at,
                                     struct queue_index_entry *out);
/* The last entry before the key of `at`. */
MUST_CHECK enum err queue_index_seek_before(struct scan *sc, const struct queue_index_entry *at,
                                            struct queue_index_entry *out);
MUST_CHECK enum err queue_index_next(struct scan *sc, struct queue_index_entry *out);
