/* Credit: how many parcels a relay takes. Backlogs of a site without credit wait outside the run queues,
 * so that they cost nothing. */
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "storage/scheduler/scheduler_internal.h"

/* Bounds the work items that are in memory for one relay. */
#define CREDIT_MAX (4 * QUEUE_BATCH_MAX)

static struct site_credit *credit_of(struct hmap_node *node)
{
    if (node == NULL) {
        return NULL;
    }
    return HMAP_ENTRY(node, struct site_credit, node);
}

static struct site_credit *credit_next(struct hmap_iter *it)
{
    return credit_of(hmap_iter_next(it));
}

static enum err credit_new(struct relay_state *relay, uint64_t site, struct site_credit **out)
{
    struct site_credit *r = mem_zalloc(sizeof(*r));
    if (r == NULL || hmap_insert(&relay->credit_by_site, &r->node, site) != OK) {
        mem_free(r);
        return ERR_NOMEM;
    }
    r->granted = QUEUE_SITE_CREDIT;
    list_init(&r->waiting);
    *out = r;
    return OK;
}

enum err credit_of_site(struct relay_state *relay, uint64_t site, struct site_credit **out)
{
    struct site_credit *r = credit_of(hmap_first(&relay->credit_by_site, site));
    if (r == NULL) {
        return credit_new(relay, site, out);
    }
    *out = r;
    return OK;
}

/* Forgets what earlier calls said. Entries stay only where backlogs wait. */
static void credit_reset(struct relay_state *relay)
{
    struct hmap_iter it = hmap_iter_make(&relay->credit_by_site);
    for (struct site_credit *r = credit_next(&it); r != NULL; r = credit_next(&it)) {
        r->granted = QUEUE_SITE_CREDIT;
        if (list_empty(&r->waiting)) {
            hmap_remove(&relay->credit_by_site, &r->node);
            mem_free(r);
        }
    }
}

enum err credit_grant(struct relay_state *relay, const Pb__ReadQueueTake *request)
{
    credit_reset(relay);
    relay->granted = u32_min(request->credit, CREDIT_MAX);
    relay->used_is_current = false;
    for (size_t i = 0; i < request->n_sites; i++) {
        struct site_credit *r;
        TRY(credit_of_site(relay, request->sites[i]->site, &r));
        r->granted = request->sites[i]->credit;
    }
    return OK;
}

static void credit_use(struct relay_state *relay, const struct list *items)
{
    LIST_FOREACH (it, items) {
        struct site_credit *r;
        relay->used++;
        if (credit_of_site(relay, work_item_of(it)->work.parcel->site, &r) ==
            OK) { /* else the relay may get too much, once */
            r->used++;
        }
    }
}

static void credit_wake(struct relay_state *relay)
{
    struct hmap_iter it = hmap_iter_make(&relay->credit_by_site);
    for (struct site_credit *r = credit_next(&it); r != NULL; r = credit_next(&it)) {
        while (r->used < r->granted && !list_empty(&r->waiting)) {
            backlog_enqueue(LIST_ENTRY(r->waiting.next, struct backlog, link), relay);
        }
    }
}

void credit_count(struct scheduler *sched, struct relay_state *relay)
{
    struct hmap_iter it = hmap_iter_make(&relay->credit_by_site);
    relay->used = 0;
    for (struct site_credit *r = credit_next(&it); r != NULL; r = credit_next(&it)) {
        r->used = 0;
    }
    for (uint32_t i = 0; relay->proposals > 0 && i < sched->n_shards; i++) {
        const struct leasing *l = &sched->shards[i].leasing;
        if (l->holder == relay && !l->stalled) {
            credit_use(relay, &l->items);
        }
    }
    credit_wake(relay);
    relay->used_is_current = true;
}

void credit_free(struct relay_state *relay)
{
    credit_reset(relay);
    ASSERT(relay->credit_by_site.count == 0);
    hmap_fini(&relay->credit_by_site);
}
