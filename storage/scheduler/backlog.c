/* Backlogs, and the order in which those of a shard are served.
 *
 * Plain round robin would put a single message behind the 20,000 sites of a newsletter. So the few sites that each
 * sender has written to last count as recent, and every second backlog that is served is a recent one. */
#include "proto/base/mem.h"
#include "storage/scheduler/scheduler_internal.h"

#define RECENT_OF_SENDER_MAX 8

/* NULL: there is no relay. Local mail goes to relays that also send to other servers, as long as there are any. */
static struct relay_state *site_owner(const struct scheduler *sched, uint64_t site)
{
    if (sched->n_owners == 0 && queue_site_is_local(site)) {
        return relay_find(sched, queue_site_owner(site, sched->owners_local, sched->n_owners_local));
    }
    return relay_find(sched, queue_site_owner(site, sched->owners, sched->n_owners));
}

void backlog_enqueue(struct backlog *b, struct relay_state *owner)
{
    list_remove(&b->link);
    if (owner != NULL) {
        struct run_queue *queue = &owner->run_queues[b->shard->id.v];
        list_push_back(b->recent ? &queue->recent : &queue->ordinary, &b->link);
    }
}

void backlog_requeue_all(struct scheduler *sched)
{
    for (uint32_t i = 0; i < sched->n_shards; i++) {
        struct hmap_iter it = hmap_iter_make(&sched->shards[i].backlogs);
        for (struct hmap_node *n = hmap_iter_next(&it); n != NULL; n = hmap_iter_next(&it)) {
            struct backlog *b = HMAP_ENTRY(n, struct backlog, node);
            backlog_enqueue(b, site_owner(sched, b->site));
        }
    }
}

bool run_queue_has_any(const struct run_queue *queue)
{
    return !list_empty(&queue->recent) || !list_empty(&queue->ordinary);
}

struct backlog *run_queue_pop(struct run_queue *queue)
{
    struct list *from = &queue->recent;
    if (list_empty(from) || (queue->ordinary_next && !list_empty(&queue->ordinary))) {
        from = &queue->ordinary;
    }
    queue->ordinary_next = from == &queue->recent;
    return LIST_ENTRY(list_pop_front(from), struct backlog, link);
}

/* --- recent backlogs --- */

static void recent_remove(struct backlog *b)
{
    struct scheduler_shard *sh = b->shard;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < sh->n_recent; i++) {
        if (sh->recent[i].backlog != b) {
            sh->recent[kept++] = sh->recent[i];
        }
    }
    sh->n_recent = kept;
    b->recent = false;
}

/* The backlog that stops being recent when this sender gets another one, or NULL. */
static struct backlog *recent_surplus(const struct scheduler_shard *sh, struct account_id sender)
{
    uint32_t of_sender = 0;
    for (uint32_t i = sh->n_recent; i-- > 0;) {
        of_sender += sh->recent[i].sender.v == sender.v;
        if (of_sender == RECENT_OF_SENDER_MAX) {
            return sh->recent[i].backlog;
        }
    }
    if (sh->n_recent == RECENT_MAX) {
        return sh->recent[0].backlog;
    }
    return NULL;
}

void backlog_mark_recent(struct scheduler *sched, struct backlog *b, struct account_id sender)
{
    struct scheduler_shard *sh = b->shard;
    bool was_recent = b->recent;
    recent_remove(b);
    struct backlog *surplus = recent_surplus(sh, sender);
    if (surplus != NULL && sched->n_backlogs > sched->host.backlogs_max) {
        backlog_free(sched, surplus);
        due_scan_expect(sh, 0);
    } else if (surplus != NULL) {
        recent_remove(surplus);
        backlog_enqueue(surplus, site_owner(sched, surplus->site));
    }
    sh->recent[sh->n_recent++] = (struct recent_backlog){.backlog = b, .sender = sender};
    b->recent = true;
    if (!was_recent) {
        backlog_enqueue(b, site_owner(sched, b->site));
    }
}

/* --- creating and freeing --- */

struct backlog *backlog_activate(struct scheduler *sched, struct scheduler_shard *sh, uint64_t site)
{
    struct hmap_node *known = hmap_first(&sh->backlogs, site);
    if (known != NULL) {
        return HMAP_ENTRY(known, struct backlog, node);
    }
    struct backlog *b = mem_zalloc(sizeof(*b));
    if (b == NULL || hmap_insert(&sh->backlogs, &b->node, site) != OK) {
        mem_free(b);
        due_scan_expect(sh, 0);
        return NULL;
    }
    if (++sched->n_backlogs == sched->host.backlogs_max) {
        sched->filled_ms = sched->now.mono_ms;
    }
    b->shard = sh;
    b->site = site;
    list_init(&b->link);
    backlog_enqueue(b, site_owner(sched, site));
    return b;
}

void backlog_free(struct scheduler *sched, struct backlog *b)
{
    recent_remove(b);
    list_remove(&b->link);
    hmap_remove(&b->shard->backlogs, &b->node);
    sched->n_backlogs--;
    mem_free(b);
}

void backlog_free_ordinary(struct scheduler *sched, struct scheduler_shard *sh)
{
    struct hmap_iter it = hmap_iter_make(&sh->backlogs);
    for (struct hmap_node *n = hmap_iter_next(&it); n != NULL; n = hmap_iter_next(&it)) {
        struct backlog *b = HMAP_ENTRY(n, struct backlog, node);
        if (!b->recent) {
            backlog_free(sched, b);
        }
    }
}

void backlog_free_all(struct scheduler *sched, struct scheduler_shard *sh)
{
    while (sh->n_recent > 0) {
        recent_remove(sh->recent[0].backlog);
    }
    backlog_free_ordinary(sched, sh);
    hmap_fini(&sh->backlogs);
    hmap_init(&sh->backlogs);
}
