/* A page of the newest events. Each shard is read backwards, and only as far as its events can still get into the page.
 * The order is by time, then by shard, then by position, and a cursor is those three numbers. */
#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/context/page.h"
#include "deploy/admin/verbs/sending/trace.h"
#include "proto/base/bytes.h"
#include "proto/base/hex.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/mailbox/pb.h"

#define PLACE_BYTES 20 /* ms(8) shard(4) position(8), which compare as bytes */
#define EVENT_BYTES_MAX (64 * 1024)

struct kept_event {
    uint8_t place[PLACE_BYTES];
    struct buf packed;
};

struct newest {
    Pb__ReadTrace req;
    uint8_t before[PLACE_BYTES];
    struct kept_event *events; /* the newest first */
    size_t n;
    size_t room; /* one more than the page, to know whether another follows */
};

static void newest_fini(struct newest *p)
{
    for (size_t i = 0; i < p->n; i++) {
        buf_fini(&p->events[i].packed);
    }
    mem_free(p->events);
}

static enum err newest_offer(struct newest *p, struct shard_id shard, const Pb__TraceEvent *event)
{
    uint8_t place[PLACE_BYTES];
    size_t at = p->n;
    put_be64(place, event->ms);
    put_be32(place + 8, shard.v);
    put_be64(place + 12, event->position);
    while (at > 0 && memcmp(p->events[at - 1].place, place, PLACE_BYTES) < 0) {
        at--;
    }
    if (at == p->room || memcmp(place, p->before, PLACE_BYTES) >= 0) {
        return OK;
    }
    if (p->n == p->room) {
        buf_fini(&p->events[--p->n].packed);
    }
    memmove(p->events + at + 1, p->events + at, (p->n++ - at) * sizeof(*p->events));
    memcpy(p->events[at].place, place, PLACE_BYTES);
    buf_init(&p->events[at].packed, EVENT_BYTES_MAX);
    if (p->n == p->room) {
        p->req.since_ms = get_be64(p->events[p->n - 1].place);
    }
    return pb_pack(&event->base, &p->events[at].packed);
}

static enum err newest_take_page(struct verb *v, struct shard_id shard, const void *page, void *user)
{
    const Pb__ReadTraceResult *r = page;
    (void)v;
    for (size_t i = 0; i < r->n_events; i++) {
        TRY(newest_offer(user, shard, r->events[i]));
    }
    return OK;
}

static enum err newest_take_shard(struct verb *v, struct shard_id shard, void *user)
{
    struct newest *p = user;
    return verb_queue_events(v, shard, &p->req, newest_take_page, p);
}

/* Another's alias with many users would show their number, by as many events that look alike. */
static bool events_look_alike(const Pb__TraceEvent *a, const Pb__TraceEvent *b)
{
    return a->kind == PB__TRACE_EVENT__KIND__DELIVERED && b->kind == a->kind && strcmp(a->id, b->id) == 0 &&
           a->folder[0] == '\0' && b->folder[0] == '\0' && a->n_recipients == 1 && b->n_recipients == 1 &&
           strcmp(a->recipients[0], b->recipients[0]) == 0;
}

static enum err newest_give(struct verb *v, const struct newest *p)
{
    const Pb__TraceEvent *last = NULL;
    char next[2 * PLACE_BYTES + 1] = "";
    for (size_t i = 0; i < p->n && i + 1 < p->room; i++) {
        ProtobufCMessage *message;
        TRY(pb_unpack(&pb__trace_event__descriptor, buf_slice(&p->events[i].packed), &v->arena, &message));
        const Pb__TraceEvent *event = (const Pb__TraceEvent *)(const void *)message;
        if (last == NULL || !verb_is_scoped(v) || !events_look_alike(last, event)) {
            TRY(verb_trace_give(v, event, (struct shard_id){get_be32(p->events[i].place + 8)}));
        }
        last = event;
    }
    if (p->n < p->room) {
        return OK;
    }
    hex_encode(slice_make(p->events[p->n - 2].place, PLACE_BYTES), next);
    return verb_next(v, next);
}

enum err verb_trace_page(struct verb *v, const Pb__ReadTrace *req)
{
    const struct slice after = slice_str(verb_text_or(v, "after", ""));
    SCOPED(newest_fini)
    struct newest p = {.req = *req, .room = u64_min(verb_page_limit(v), VERB_PAGE_ROWS_MAX) + 1};
    memset(p.before, 0xff, sizeof(p.before));
    if (after.n != 0 && (after.n != 2 * PLACE_BYTES || !hex_decode(after, p.before))) {
        return verb_refuse(
            v, "after",
            CODED("page.bad_cursor", "the cursor is not valid; use the one that the previous page returned"));
    }
    p.req.backwards = true;
    if (p.req.until_ms == 0 || get_be64(p.before) < p.req.until_ms) {
        p.req.until_ms = get_be64(p.before);
    }
    p.events = mem_zalloc(p.room * sizeof(*p.events));
    TRY_ALLOC(p.events);
    struct verb_queue_read read = {.visit = newest_take_shard, .user = &p};
    TRY(verb_trace_shards(v, &read));
    TRY(newest_give(v, &p));
    return verb_queue_read_end(v, &read);
}
