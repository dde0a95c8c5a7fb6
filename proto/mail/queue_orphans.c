#include "proto/mail/queue_orphans.h"

#include "proto/base/hash.h"
#include "proto/base/mem.h"

struct orphan {
    struct hmap_node by_ref;
    struct list by_age;
    uint64_t until_ms;
};

static uint64_t ref_hash(const Pb__QueueRef *ref)
{
    const uint64_t numbers[] = {ref->account, ref->email, ref->parcel, ref->attempt};
    return hash_stable(numbers, sizeof(numbers));
}

static void orphan_free(struct queue_orphans *o, struct orphan *orphan)
{
    hmap_remove(&o->by_ref, &orphan->by_ref);
    list_remove(&orphan->by_age);
    mem_free(orphan);
}

static void orphan_keep(struct queue_orphans *o, struct orphan *orphan, uint64_t until_ms)
{
    orphan->until_ms = until_ms;
    list_remove(&orphan->by_age);
    list_push_back(&o->by_age, &orphan->by_age);
}

void queue_orphans_init(struct queue_orphans *o)
{
    hmap_init(&o->by_ref);
    list_init(&o->by_age);
}

void queue_orphans_fini(struct queue_orphans *o)
{
    LIST_FOREACH_SAFE (it, &o->by_age) {
        orphan_free(o, LIST_ENTRY(it, struct orphan, by_age));
    }
    hmap_fini(&o->by_ref);
}

enum err queue_orphans_add(struct queue_orphans *o, const Pb__QueueRef *ref, uint64_t now_ms, uint32_t lease_ms)
{
    struct hmap_node *known = hmap_first(&o->by_ref, ref_hash(ref));
    if (known != NULL) {
        orphan_keep(o, HMAP_ENTRY(known, struct orphan, by_ref), now_ms + lease_ms);
        return OK;
    }
    if (o->by_ref.count == QUEUE_ORPHANS_MAX) {
        struct orphan *oldest = LIST_ENTRY(o->by_age.next, struct orphan, by_age);
        if (now_ms < oldest->until_ms) {
            return ERR_LIMIT;
        }
        orphan_free(o, oldest);
    }
    struct orphan *orphan = mem_alloc(sizeof(*orphan));
    if (orphan == NULL || hmap_insert(&o->by_ref, &orphan->by_ref, ref_hash(ref)) != OK) {
        mem_free(orphan);
        return ERR_NOMEM;
    }
    list_init(&orphan->by_age);
    orphan_keep(o, orphan, now_ms + lease_ms);
    return OK;
}

bool queue_orphans_have(const struct queue_orphans *o, const Pb__QueueRef *ref)
{
    return o->by_ref.count > 0 && hmap_first(&o->by_ref, ref_hash(ref)) != NULL;
}
