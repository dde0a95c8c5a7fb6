/* Backlogs, and the order in which those of a shard are served.
 *
 * Plain turns would put a letter behind the 20,000 sites of a newsletter. So the few sites that each sender has written
 * to last are express: together they get every second turn. */
#include "proto/base/mem.h"
#include "storage/dispatch/dispatch_internal.h"

#define EXPRESS_OF_SENDER_MAX 8

void backlog_line_up(struct backlog *b, struct taker *owner)
{
    list_remove(&b->link);
    if (owner != NULL) {
        struct line *line = &owner->lines[b->shard->id.v];
        list_push_back(b->express ? &line->express : &line->ordinary, &b->link);
    }
}

void backlog_line_up_all(struct dispatch *d)
{
    for (uint32_t i = 0; i < d->n_shards; i++) {
        struct hmap_iter it = hmap_iter_make(&d->shards[i].backlogs);
        for (struct hmap_node *n = hmap_iter_next(&it); n != NULL; n = hmap_iter_next(&it)) {
            struct backlog *b = HMAP_ENTRY(n, struct backlog, node);
            backlog_line_up(b, takers_owner(d, b->site));
        }
    }
}

bool backlog_any(const struct line *line)
{
    return !list_empty(&line->express) || !list_empty(&line->ordinary);
}

struct backlog *backlog_next(struct line *line)
{
    struct list *from = &line->express;
    if (list_empty(from) || (line->ordinary_next && !list_empty(&line->ordinary))) {
        from = &line->ordinary;
    }
    line->ordinary_next = from == &line->express;
    return LIST_ENTRY(list_pop_front(from), struct backlog, link);
}

/* --- express --- */

static void express_remove(struct backlog *b)
{
    struct dispatch_shard *sh = b->shard;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < sh->n_express; i++) {
        if (sh->express[i].backlog != b) {
            sh->express[kept++] = sh->express[i];
        }
    }
    sh->n_express = kept;
    b->express = false;
}

/* The backlog that must make way for another one of this sender, or NULL. */
static struct backlog *express_surplus(const struct dispatch_shard *sh, struct account_id sender)
{
    uint32_t of_sender = 0;
    for (uint32_t i = sh->n_express; i-- > 0;) {
        of_sender += sh->express[i].sender.v == sender.v;
        if (of_sender == EXPRESS_OF_SENDER_MAX) {
            return sh->express[i].backlog;
        }
    }
    if (sh->n_express == EXPRESS_MAX) {
        return sh->express[0].backlog;
    }
    return NULL;
}

void backlog_hurry(struct dispatch *d, struct backlog *b, struct account_id sender)
{
    struct dispatch_shard *sh = b->shard;
    bool was_express = b->express;
    express_remove(b);
    struct backlog *surplus = express_surplus(sh, sender);
    if (surplus != NULL && d->n_backlogs > d->host.backlogs_max) {
        backlog_free(d, surplus);
        finder_expect(sh, 0);
    } else if (surplus != NULL) {
        express_remove(surplus);
        backlog_line_up(surplus, takers_owner(d, surplus->site));
    }
    sh->express[sh->n_express++] = (struct express){.backlog = b, .sender = sender};
    b->express = true;
    if (!was_express) {
        backlog_line_up(b, takers_owner(d, b->site));
    }
}

/* --- life --- */

struct backlog *backlog_wake(struct dispatch *d, struct dispatch_shard *sh, uint64_t site)
{
    struct hmap_node *known = hmap_first(&sh->backlogs, site);
    if (known != NULL) {
        return HMAP_ENTRY(known, struct backlog, node);
    }
    struct backlog *b = mem_zalloc(sizeof(*b));
    if (b == NULL || hmap_insert(&sh->backlogs, &b->node, site) != OK) {
        mem_free(b);
        finder_expect(sh, 0);
        return NULL;
    }
    if (++d->n_backlogs == d->host.backlogs_max) {
        d->filled_ms = d->now.mono_ms;
    }
    b->shard = sh;
    b->site = site;
    list_init(&b->link);
    backlog_line_up(b, takers_owner(d, site));
    return b;
}

void backlog_free(struct dispatch *d, struct backlog *b)
{
    express_remove(b);
    list_remove(&b->link);
    hmap_remove(&b->shard->backlogs, &b->node);
    d->n_backlogs--;
    mem_free(b);
}

void backlog_free_ordinary(struct dispatch *d, struct dispatch_shard *sh)
{
    struct hmap_iter it = hmap_iter_make(&sh->backlogs);
    for (struct hmap_node *n = hmap_iter_next(&it); n != NULL; n = hmap_iter_next(&it)) {
        struct backlog *b = HMAP_ENTRY(n, struct backlog, node);
        if (!b->express) {
            backlog_free(d, b);
        }
    }
}

void backlog_free_all(struct dispatch *d, struct dispatch_shard *sh)
{
    while (sh->n_express > 0) {
        express_remove(sh->express[0].backlog);
    }
    backlog_free_ordinary(d, sh);
    hmap_fini(&sh->backlogs);
    hmap_init(&sh->backlogs);
}
