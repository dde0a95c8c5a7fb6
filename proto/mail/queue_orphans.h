/* The orphaned leases that a relay has had released (deploy/docs/QUEUE.md). The batch with such a lease may still come
 * from the former leader, and its parcel must not be sent then. Pure, like queue_lease.h. */
#pragma once

#include "proto/base/hmap.h"
#include "proto/base/list.h"
#include "proto/schema/queue.pb-c.h"

#define QUEUE_ORPHANS_MAX 4096

struct queue_orphans {
    struct hmap by_ref;
    struct list by_age; /* the oldest first */
};

void queue_orphans_init(struct queue_orphans *o);
void queue_orphans_fini(struct queue_orphans *o);
/* Each is remembered for at least lease_ms. ERR_LIMIT, ERR_NOMEM: this one is not, so it must not be released. */
MUST_CHECK enum err queue_orphans_add(struct queue_orphans *o, const Pb__QueueRef *ref, uint64_t now_ms,
                                      uint32_t lease_ms);
/* Only hashes are kept. A collision costs a parcel one needless release. */
bool queue_orphans_have(const struct queue_orphans *o, const Pb__QueueRef *ref);

static inline bool queue_ref_eq(const Pb__QueueRef *a, const Pb__QueueRef *b)
{
    return a->account == b->account && a->email == b->email && a->parcel == b->parcel && a->attempt == b->attempt;
}
