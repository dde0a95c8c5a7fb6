/* What is queued in the shards that a dispatcher's node leads, for gauges. Totals are up to a second old; the oldest
 * message and the sites are those of each shard's last sweep. */
#ifndef STORAGE_DISPATCH_CENSUS_H
#define STORAGE_DISPATCH_CENSUS_H

#include "storage/dispatch/dispatch.h"
#include "storage/queue/queue_totals.h"

#ifdef __cplusplus
extern "C" {
#endif

#define CENSUS_SITES 10
#define CENSUS_NAME_BYTES 64

struct census_site {
    uint64_t site;
    uint64_t parcels;             /* that are ready or wait for a retry; 0: the place is unused */
    char name[CENSUS_NAME_BYTES]; /* the domain of one of them, cut to fit */
};

struct census {
    struct queue_totals totals;
    uint64_t undeliverable; /* parcels that are held because nobody could be told of their failure */
    uint32_t stopped_shards;
    uint32_t relays;    /* in the draw, without those that take only local mail */
    uint64_t unserved;  /* parcels that wait, and that no relay which calls would take */
    uint64_t oldest_ms; /* when the oldest message was accepted; DISPATCH_NEVER: there is none */
    /* Largest first. A shard counts only its own largest sites, so small figures can be too low. */
    struct census_site sites[CENSUS_SITES];
};

/* Reads no store. ERR_NOMEM. */
MUST_CHECK enum err census_take(const struct dispatch *d, struct census *out);
/* Puts a site in its place among the largest, if it has one. */
void census_rank(struct census_site largest[CENSUS_SITES], const struct census_site *site);

#ifdef __cplusplus
}
#endif

#endif /* STORAGE_DISPATCH_CENSUS_H */
