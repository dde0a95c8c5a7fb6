/* The parcels that a relay holds: their memory, their way to a site, and how long they may stay. */
#include "frontend/mail/site_hint.h"
#include "frontend/relay/relay_dkim.h"
#include "frontend/relay/relay_internal.h"
#include "proto/base/mem.h"

#define PARCEL_ARENA_BYTES (512u << 10)
#define PARCEL_BYTES_USUAL (2 * QUEUE_SMALL_BODY_BYTES) /* assumed of one that has not arrived */
#define HELD_BYTES_MAX (32u << 20)                      /* and a parcel for each connection */
#define HELD_PARCELS_MAX 3072                           /* the same */
#define WAIT_MS_MAX 60000                               /* storage can hold or expire only mail that no relay has */
#define SHARE_WAIT_MS_MAX 100 /* then a parcel that waits for its sender's share leaves its lane's room to others */
#define CROWDED_WAIT_MS_MAX 1000
#define CROWDED_RETRY_MS 20000

/* --- memory --- */

static void count_bytes(struct relay_parcel *p, size_t bytes)
{
    p->relay->parcel_bytes = p->relay->parcel_bytes - p->bytes + bytes;
    p->bytes = bytes;
}

uint32_t relay_parcels_room(const struct relay *r)
{
    uint64_t by_number = u64_minus(HELD_PARCELS_MAX + r->connections, r->n_parcels);
    uint64_t by_bytes =
        u64_minus(HELD_BYTES_MAX / PARCEL_BYTES_USUAL + r->connections, r->parcel_bytes / PARCEL_BYTES_USUAL);
    return (uint32_t)u64_min(u64_min(by_number, by_bytes), QUEUE_BATCH_MAX);
}

/* A parcel that pointed into its batch would keep all of it in memory for as long as the slowest server takes. */
static enum err copy_work(struct relay_parcel *p, const Pb__QueueWork *work)
{
    ProtobufCMessage *copy;
    Pb__QueueWork without_body = *work;
    without_body.body.len = 0;
    TRY(backend_message_copy(&without_body.base, &p->arena, &copy));
    size_t n = work->parcel->n_rcpts;
    p->work = (Pb__QueueWork *)copy;
    p->fates = arena_calloc(&p->arena, n, sizeof(*p->fates));
    p->outcomes = arena_calloc(&p->arena, n, sizeof(*p->outcomes));
    p->outcome_rcpts = arena_calloc(&p->arena, n, sizeof(*p->outcome_rcpts));
    p->result.outcomes = arena_calloc(&p->arena, n, sizeof(Pb__QueueOutcome *));
    p->result.ref = p->work->ref;
    p->work->body = (ProtobufCBinaryData){work->body.len, arena_dup(&p->arena, work->body.data, work->body.len)};
    if (p->fates == NULL || p->outcomes == NULL || p->outcome_rcpts == NULL || p->result.outcomes == NULL ||
        p->work->body.data == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

static enum err parcel_admit(struct relay_parcel *p, const Pb__QueueWork *work)
{
    struct relay *r = p->relay;
    if (work->ref == NULL || work->message == NULL || work->parcel == NULL || work->parcel->n_rcpts == 0 ||
        work->parcel->n_rcpts > QUEUE_PARCEL_RCPTS_MAX) {
        return ERR_CORRUPT;
    }
    if (r->config.router == NULL && work->parcel->action == PB__QUEUE_ACTION__ACTION_NONE && !relay_is_local(work)) {
        return ERR_UNSUPPORTED;
    }
    TRY(copy_work(p, work));
    TRY(relay_shard_get(r, work->shard, &p->shard));
    if (!relay_is_local(work) && work->parcel->action == PB__QUEUE_ACTION__ACTION_NONE) {
        TRY(relay_sender_join(p));
    }
    TRY(relay_site_get(r, work->parcel->site, &p->lane));
    p->lane->backlog++;
    count_bytes(p, sizeof(*p) + p->arena.used_bytes);
    if (relay_is_local(work)) {
        relay_crew_add(&r->storing, &p->node);
    } else if (work->parcel->action == PB__QUEUE_ACTION__ACTION_NONE) {
        relay_sender_route(p);
    } else {
        relay_crew_add(&r->notifying, &p->node);
    }
    return OK;
}

enum err relay_parcel_take(const struct relay_poller *from, const Pb__QueueWork *work, uint64_t asked_ms)
{
    struct relay *r = from->relay;
    struct relay_parcel *p = mem_alloc(sizeof(*p));
    if (p == NULL) {
        return ERR_NOMEM;
    }
    *p = (struct relay_parcel){.relay = r, .poller = from, .result = PB__QUEUE_RESULT__INIT};
    p->lease = queue_lease_begin(asked_ms, work->age_ms, r->config.lease_ms);
    arena_init(&p->arena, PARCEL_ARENA_BYTES);
    list_push_back(&r->parcels, &p->of_relay);
    r->n_parcels++;
    relay_count_parcels(1);
    enum err e = parcel_admit(p, work);
    if (e != OK) {
        relay_parcel_free(p);
    }
    return e;
}

void relay_parcel_free(struct relay_parcel *p)
{
    count_bytes(p, 0);
    relay_sender_leave(p);
    list_remove(&p->of_relay);
    p->relay->n_parcels--;
    relay_count_parcels(-1);
    arena_fini(&p->arena);
    mem_free(p);
}

/* --- routing --- */

static enum err find_route(struct relay_parcel *p, struct relay_site **out_site)
{
    const Pb__QueueWork *w = p->work;
    p->query = (struct route_query){.tenant = w->message->tenant,
                                    .domain = w->parcel->domain,
                                    .flags = w->message->flags,
                                    .attempt = w->ref->attempt,
                                    .bounce = w->message->reverse_path[0] == '\0'};
    TRY(router_find(p->relay->config.router, &p->query, &p->arena, &p->route));
    count_bytes(p, sizeof(*p) + p->arena.used_bytes);
    w->message->prefix.len = relay_dkim_filter(w->message->prefix.data, w->message->prefix.len, p->route.dkim);
    if (p->route.site != w->parcel->site) {
        p->result.site = p->route.site;
        site_hint_set(p->query.tenant, p->query.domain, p->route.site);
    }
    return relay_site_get(p->relay, p->route.site, out_site);
}

/* A parcel from another lane goes back into that of its site, unless this relay can send it soon. Otherwise a site's
 * many domains would fill the memory, and get ahead of the mail that waits in its lane. */
static bool must_be_passed_on(const struct relay_parcel *p, const struct relay_site *site)
{
    if (site->id == p->work->parcel->site || p->work->rerouted) {
        return false;
    }
    return relay_other_owns(p, site->id) || site->backlog >= 2 * relay_site_appetite(site);
}

static void finish_without_hops(struct relay_parcel *p, struct relay_site *site)
{
    if (strcmp(p->route.status, "4.4.3") == 0) {
        relay_note_unreached(site, p->route.text);
    }
    relay_fates_note(p, relay_words(&p->arena, p->route.status, p->route.text, "", false));
    relay_parcel_finish(p);
}

void relay_parcel_line_up(struct relay_parcel *p)
{
    if (p->route.domain_limits.connections_max != 0 || p->route.domain_limits.messages_minute != 0) {
        relay_domain_add(p);
    } else {
        relay_site_add(p);
    }
}

void relay_parcel_route(struct list *job)
{
    struct relay_parcel *p = LIST_ENTRY(job, struct relay_parcel, node);
    struct relay_site *site = NULL;
    p->in_router = true;
    bool found = find_route(p, &site) == OK;
    p->in_router = false;
    relay_sender_routed(p);
    if (!found) {
        relay_parcel_release(p, RELAY_TROUBLE_RETRY_MS);
    } else if (relay_gives_up(p) || (p->route.n_hops > 0 && must_be_passed_on(p, site))) {
        relay_parcel_release(p, 0);
    } else if (p->route.n_hops == 0) {
        finish_without_hops(p, site);
    } else {
        relay_parcel_line_up(p);
    }
}

/* --- time --- */

/* When slow sites have filled the memory, the senders who have most of it make room for the others. */
static void check_waiting(struct relay_parcel *p, bool crowded)
{
    struct relay *r = p->relay;
    uint64_t waited_ms = relay_now_ms(r) - p->waits_since_ms;
    if (relay_gives_up(p) || waited_ms > WAIT_MS_MAX) {
        relay_parcel_release(p, 0);
    } else if (crowded && waited_ms > CROWDED_WAIT_MS_MAX && relay_sender_crowds(p)) {
        relay_parcel_release(p, CROWDED_RETRY_MS + rng_below(&r->rng, CROWDED_RETRY_MS));
    } else if (p->awaits_share && waited_ms > SHARE_WAIT_MS_MAX) {
        relay_site_make_room(p);
    }
}

void relay_parcels_tick(struct relay *r)
{
    bool crowded = relay_parcels_room(r) < QUEUE_BATCH_MAX;
    LIST_FOREACH (it, &r->parcels) {
        struct relay_parcel *p = LIST_ENTRY(it, struct relay_parcel, of_relay);
        if (p->courier != NULL) {
            relay_courier_tick(p->courier);
        } else if (p->waits_since_ms != 0) {
            check_waiting(p, crowded);
        } else if (p->in_router && p->work->parcel->site != queue_site_of(slice_str(p->query.domain))) {
            relay_site_leave(p); /* one domain's slow DNS must not use up the room of a lane that others share */
        }
        relay_report_tick(p);
    }
}
