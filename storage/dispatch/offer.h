/* An offer is a parcel on its way to a relay: read before its lease is proposed, and kept until the relay has it. */
#ifndef STORAGE_DISPATCH_OFFER_H
#define STORAGE_DISPATCH_OFFER_H

#include "proto/base/list.h"
#include "storage/queue/parcel.h"

#ifdef __cplusplus
extern "C" {
#endif

struct offer {
    struct list link;
    uint64_t proposed_ms; /* monotonic: the lease is not older */
    Pb__QueueWork work;
    Pb__QueueRef ref;
    struct arena arena;
    struct buf body;
};

static inline struct offer *offer_of(struct list *link)
{
    return LIST_ENTRY(link, struct offer, link);
}

/* Appends an offer of the parcel to the list. A small body comes with it, unless it follows a notice of its message. */
MUST_CHECK enum err offer_add(struct list *offers, const struct store *s, struct shard_id shard,
                              const struct parcel *p);
/* Takes it out of its list. */
void offer_free(struct offer *o);
void offer_free_all(struct list *offers);
void offer_move(struct offer *o, struct list *to);
/* Whether o and the offer before it in the list are notices of one message, which should share a DSN. */
bool offer_follows_notice(const struct list *offers, const struct offer *o);

#ifdef __cplusplus
}
#endif

#endif /* STORAGE_DISPATCH_OFFER_H */
