/* How much a relay takes. Backlogs of a site without room wait outside the lines, so that they cost nothing. */
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "storage/dispatch/dispatch_internal.h"

/* Bounds the offers that are in memory for one relay. */
#define ROOM_MAX (4 * QUEUE_BATCH_MAX)

static struct room *room_of(struct hmap_node *node)
{
    if (node == NULL) {
        return NULL;
    }
    return HMAP_ENTRY(node, struct room, node);
}

static struct room *room_next(struct hmap_iter *it)
{
    return room_of(hmap_iter_next(it));
}

static enum err room_new(struct taker *t, uint64_t site, struct room **out)
{
    struct room *r = mem_zalloc(sizeof(*r));
    if (r == NULL || hmap_insert(&t->rooms, &r->node, site) != OK) {
        mem_free(r);
        return ERR_NOMEM;
    }
    r->given = QUEUE_SITE_ROOM;
    list_init(&r->waiting);
    *out = r;
    return OK;
}

enum err rooms_get(struct taker *t, uint64_t site, struct room **out)
{
    struct room *r = room_of(hmap_first(&t->rooms, site));
    if (r == NULL) {
        return room_new(t, site, out);
    }
    *out = r;
    return OK;
}

/* Forgets what earlier calls said. Rooms stay only where backlogs wait. */
static void rooms_reset(struct taker *t)
{
    struct hmap_iter it = hmap_iter_make(&t->rooms);
    for (struct room *r = room_next(&it); r != NULL; r = room_next(&it)) {
        r->given = QUEUE_SITE_ROOM;
        if (list_empty(&r->waiting)) {
            hmap_remove(&t->rooms, &r->node);
            mem_free(r);
        }
    }
}

enum err rooms_give(struct taker *t, const Pb__ReadQueueTake *request)
{
    rooms_reset(t);
    t->given = u32_min(request->room, ROOM_MAX);
    t->counted = false;
    for (size_t i = 0; i < request->n_sites; i++) {
        struct room *r;
        TRY(rooms_get(t, request->sites[i]->site, &r));
        r->given = request->sites[i]->room;
    }
    return OK;
}

static void rooms_use(struct taker *t, const struct list *offers)
{
    LIST_FOREACH (it, offers) {
        struct room *r;
        t->used++;
        if (rooms_get(t, offer_of(it)->work.parcel->site, &r) == OK) { /* else the relay may get too much, once */
            r->used++;
        }
    }
}

static void rooms_wake(struct taker *t)
{
    struct hmap_iter it = hmap_iter_make(&t->rooms);
    for (struct room *r = room_next(&it); r != NULL; r = room_next(&it)) {
        while (r->used < r->given && !list_empty(&r->waiting)) {
            backlog_line_up(LIST_ENTRY(r->waiting.next, struct backlog, link), t);
        }
    }
}

void rooms_count(struct dispatch *d, struct taker *t)
{
    struct hmap_iter it = hmap_iter_make(&t->rooms);
    t->used = 0;
    for (struct room *r = room_next(&it); r != NULL; r = room_next(&it)) {
        r->used = 0;
    }
    for (uint32_t i = 0; t->proposals > 0 && i < d->n_shards; i++) {
        const struct leasing *l = &d->shards[i].leasing;
        if (l->holder == t && !l->stalled) {
            rooms_use(t, &l->offers);
        }
    }
    rooms_wake(t);
    t->counted = true;
}

void rooms_free(struct taker *t)
{
    rooms_reset(t);
    ASSERT(t->rooms.count == 0);
    hmap_fini(&t->rooms);
}
