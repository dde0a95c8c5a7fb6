/* A work item is a parcel on its way to a relay. It is read before its lease is proposed, and kept until the relay has
 * it. */
#pragma once

#include "proto/base/list.h"
#include "storage/queue/parcel.h"

struct work_item {
    struct list link;
    uint64_t proposed_ms; /* monotonic: the lease is not older */
    Pb__QueueWork work;
    Pb__QueueRef ref;
    struct arena arena;
    struct buf body;
};

static inline struct work_item *work_item_of(struct list *link)
{
    return LIST_ENTRY(link, struct work_item, link);
}

/* Appends a work item for the parcel to the list. A small body comes with it, unless it follows a notice of its
 * message. */
MUST_CHECK enum err work_item_add(struct list *items, const struct store *s, struct shard_id shard,
                                  const struct parcel *p);
/* Takes it out of its list. */
void work_item_free(struct work_item *item);
void work_item_free_all(struct list *items);
void work_item_move(struct work_item *item, struct list *to);
/* Whether the item and the one before it in the list are notices of one message, which should share a DSN. */
bool work_item_follows_notice(const struct list *items, const struct work_item *item);
