#include "frontend/relay/relay_intake.h"

#include "frontend/mail/screen/forgery.h"
#include "frontend/mail/site_hint.h"
#include "frontend/mail/submit_srs.h"
#include "frontend/relay/sending/relay_commit.h"
#include "frontend/relay/sending/relay_dkim.h"
#include "frontend/relay/sending/relay_content.h"
#include "frontend/relay/sending/relay_rewrite.h"
#include "frontend/relay/state/relay_ownership.h"
#include "frontend/relay/sending/relay_scheduler.h"
#include "frontend/relay/sending/relay_outage.h"

/* --- admission --- */

static enum err check_work(const struct relay *r, const Pb__QueueWork *work)
{
    if (work->ref == NULL || work->message == NULL || work->parcel == NULL || work->parcel->n_rcpts == 0 ||
        work->parcel->n_rcpts > QUEUE_PARCEL_RCPTS_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (r->config.router == NULL && !relay_is_notice(work) && !relay_is_local(work)) {
        return ERR_UNSUPPORTED;
    }
    return OK;
}

/* A journal copy has no originator. Each journal counts as a sender, so that a slow archiver delays no other. */
static enum err admit_for_sender(struct relay_parcel *p)
{
    const Pb__QueueMessage *m = p->work->message;
    const char *sender = m->originator;
    if (m->journal != NULL) {
        sender = arena_printf(&p->arena, "journal@%s", m->journal->owner);
        TRY_ALLOC(sender);
    }
    return relay_sender_add_parcel(&p->relay->senders, sender, &p->sender);
}

static enum err admit_parcel(struct relay_parcel *p)
{
    struct relay *r = p->relay;
    const Pb__QueueWork *work = p->work;
    TRY(relay_shard_get(r, work->shard, &p->shard));
    if (!relay_is_local(work) && !relay_is_notice(work)) {
        TRY(admit_for_sender(p));
    }
    TRY(relay_site_get(r, work->parcel->site, &p->queued_site));
    p->queued_site->backlog++;
    relay_parcel_count_memory(p);
    if (relay_is_source_mail(work)) {
        relay_pool_add(&r->passing, &p->node);
    } else if (relay_is_local(work)) {
        relay_pool_add(&r->storing, &p->node);
    } else if (relay_is_notice(work)) {
        relay_pool_add(&r->notifying, &p->node);
    } else if (relay_sender_begin_lookup(&r->senders, p->sender, &p->node)) {
        relay_pool_add(&r->routing, &p->node);
    } else {
        relay_parcel_await_share(p);
    }
    return OK;
}

enum err relay_intake_accept(struct relay *r, const struct buf *owners, const Pb__QueueWork *work, uint64_t holder,
                             uint64_t asked_ms)
{
    struct relay_parcel *p;
    TRY(check_work(r, work));
    TRY(relay_parcel_new(r, work, asked_ms, &p));
    p->owners = owners;
    p->holder = holder;
    if (holder != r->id || queue_orphans_have(&r->orphans, work->ref)) {
        queue_lease_lost(&p->lease);
    }
    enum err e = admit_parcel(p);
    if (e != OK) {
        relay_parcel_free(p);
    }
    return e;
}

/* --- orphaned leases --- */

/* A parcel is held until storage has taken or refused its result, so the release of any other one overtakes no
 * delivery. Only a drain that abandons its results ends that sooner. */
static bool is_held(const struct relay *r, const Pb__QueueRef *ref)
{
    LIST_FOREACH (it, &r->parcels) {
        if (queue_ref_eq(LIST_ENTRY(it, struct relay_parcel, of_relay)->work->ref, ref)) {
            return true;
        }
    }
    return false;
}

void relay_intake_keep_orphans(struct relay *r, Pb__QueueLeases *io_leases)
{
    size_t n = 0;
    for (size_t i = 0; i < io_leases->n_refs && n < QUEUE_BATCH_MAX && !r->abandoned; i++) {
        Pb__QueueRef *ref = io_leases->refs[i];
        if (!is_held(r, ref) && queue_orphans_add(&r->orphans, ref, relay_mono_ms(r), r->config.lease_ms) == OK) {
            io_leases->refs[n++] = ref;
        }
    }
    io_leases->n_refs = n;
}

/* --- routing --- */

/* SPF checks the EHLO name of mail with the null sender. A connection that has given no name serves only such mail. */
static enum err hide_aligned_helo(struct relay_parcel *p)
{
    const Pb__QueueMessage *m = p->work->message;
    if (m->unproven_authors == 0 || m->reverse_path[0] != '\0') {
        return OK;
    }
    struct route_hop *hops = arena_dup(&p->arena, p->route.hops, p->route.n_hops * sizeof(*hops));
    TRY_ALLOC(hops);
    for (struct route_hop *hop = hops; hop < hops + p->route.n_hops; hop++) {
        if (forgery_is_aligned(m->unproven_authors, hop->helo)) {
            hop->helo = "";
            hop->reuse = ~hop->reuse;
        }
    }
    p->route.hops = hops;
    return OK;
}

static enum err find_route(struct relay_parcel *p, struct relay_site **out_site)
{
    const struct relay_config *config = &p->relay->config;
    const Pb__QueueWork *w = p->work;
    p->query = (struct route_query){.originator = w->message->originator,
                                    .domain = w->parcel->domain,
                                    .flags = w->message->flags,
                                    .attempt = w->ref->attempt,
                                    .bounce = w->message->reverse_path[0] == '\0',
                                    .kind = queue_kind_of(w->message)};
    TRY(router_find(config->router, &p->query, &p->arena, &p->route));
    if (p->route.n_hops > 0) {
        TRY(relay_content_sign(p));
        TRY(submit_srs_choose_sender(config->backend, w->parcel, config->hostname, &p->arena, w->message));
        TRY(hide_aligned_helo(p));
    }
    relay_parcel_count_memory(p);
    w->message->prefix.len = relay_dkim_filter(w->message->prefix.data, w->message->prefix.len, p->route.dkim);
    if (p->route.n_hops > 0) {
        TRY(relay_rewrite_message_id(p, relay_content_spool));
    }
    if (p->route.site != w->parcel->site) {
        p->result.site = p->route.site;
        site_hint_set(p->query.originator, p->query.domain, p->route.site);
    }
    return relay_site_get(p->relay, p->route.site, out_site);
}

/* Ends a sender's look-up, and starts those that have waited for it. */
static void end_lookup(struct relay *r, struct relay_sender *sender)
{
    struct relay_senders *all = &r->senders;
    relay_sender_end_lookup(all, sender);
    for (struct list *next = relay_senders_next_lookup(all); next != NULL; next = relay_senders_next_lookup(all)) {
        struct relay_parcel *p = LIST_ENTRY(next, struct relay_parcel, node);
        p->waits_since_ms = 0;
        p->awaits_share = false;
        relay_pool_add(&r->routing, next);
    }
}

/* A parcel that was queued under another site goes back to storage, now under its real site, unless this relay can send
 * it soon. Otherwise the many domains of one site would fill the memory, and overtake the mail that is queued under it.
 */
static bool must_be_requeued(const struct relay_parcel *p, const struct relay_site *site)
{
    if (site->id == p->work->parcel->site || p->work->rerouted) {
        return false;
    }
    return relay_ownership_is_foreign(p->relay, p->owners, site->id) ||
           site->backlog >= 2 * relay_site_backlog_wanted(site);
}

static void finish_without_hops(struct relay_parcel *p, struct relay_site *site)
{
    relay_outage_note_unrouted(p);
    if (strcmp(p->route.status, "4.4.3") == 0) {
        relay_ownership_note_unreached(site, p->route.text);
    }
    relay_status_set_all(&p->statuses, p->route.status, p->route.text, "", false);
    relay_scheduler_finish(p);
}

void relay_intake_route(struct list *job)
{
    struct relay_parcel *p = LIST_ENTRY(job, struct relay_parcel, node);
    struct relay_site *site = NULL;
    p->in_router = true;
    bool found = find_route(p, &site) == OK;
    p->in_router = false;
    end_lookup(p->relay, p->sender);
    if (!found) {
        relay_scheduler_release(p, RELAY_TROUBLE_RETRY_MS);
    } else if (relay_scheduler_must_release(p) || (p->route.n_hops > 0 && must_be_requeued(p, site))) {
        relay_scheduler_release(p, 0);
    } else if (p->route.n_hops == 0) {
        finish_without_hops(p, site);
    } else {
        relay_scheduler_add(p);
    }
}
