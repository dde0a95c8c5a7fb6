#include "frontend/relay/local/relay_source.h"

#include "frontend/backend/backend_caches.h"
#include "frontend/backend/folders.h"
#include "frontend/backend/recipient_fields.h"
#include "frontend/relay/local/relay_lmtp.h"
#include "frontend/relay/sending/relay_backoff.h"
#include "frontend/relay/sending/relay_scheduler.h"
#include "frontend/source/source_search.h"
#include "proto/base/explain.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/detail.h"

#define DELIVERY_ARENA_BYTES (1024 * 1024)
#define RETRY_MS_MAX 300000 /* the account's later mail waits as long */
#define DOUBT_WAIT_MS 10000 /* the source may still be storing the message */
#define CLOCK_MARGIN_S (2 * 24 * 3600)

struct source_delivery {
    struct relay_parcel *parcel;
    struct backend *backend;
    struct arena *arena;
    struct account_ref account;
    struct relay_session session; /* its dial serves the search too */
    struct buf why;               /* of an error */
    bool frozen, local;
};

/* --- the account --- */

/* The lease keeps a remote account from becoming local, so the answer holds until the result is committed. */
static enum err read_remote(struct source_delivery *d, const char **out_source)
{
    struct relay_parcel *p = d->parcel;
    Pb__ReadAccount read = PB__READ_ACCOUNT__INIT;
    const Pb__ReadAccountResult *a = NULL;
    SCOPED_REPLY(reply);
    read.account = d->account.id.v;
    TRY(backend_account_call(d->backend, &d->account, rpc_account(&read, &a), slice_str(""), d->arena, &reply));
    d->frozen = a->remote != NULL && a->remote->frozen;
    d->local = a->remote == NULL || !a->remote->remote;
    *out_source = "";
    if (!d->local) {
        *out_source = arena_strdup(d->arena, a->remote->source);
    }
    p->account_name = arena_strdup(&p->arena, a->name);
    if (p->account_name == NULL || *out_source == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

static bool reaches_only_by_forward(const Pb__ReadResolveResult *found, struct account_id account)
{
    for (size_t i = 0; i < found->n_targets; i++) {
        if (found->targets[i]->account == account.v) {
            return false;
        }
    }
    return found->forwarded != NULL;
}

/* The accepted address may be an alias, which adds a detail of its own or hides the sender's. */
static enum err find_detail(struct source_delivery *d)
{
    struct relay_parcel *p = d->parcel;
    const Pb__ReadResolveResult *found;
    const Pb__ResolvedTarget *t = NULL;
    enum err e = backend_resolve(d->backend, slice_str(p->work->parcel->rcpts[0]->address), d->arena, &found);
    if (e != ERR_INVAL) {
        TRY(e);
    }
    for (size_t i = 0; e == OK && i < found->n_targets && t == NULL; i++) {
        if (found->targets[i]->account == d->account.id.v && found->targets[i]->detail[0] != '\0') {
            t = found->targets[i];
        }
    }
    p->caught = e == OK && recipient_fields_is_caught(found);
    p->by_forward = e == OK && !p->caught && reaches_only_by_forward(found, d->account.id);
    p->detail = "";
    if (t != NULL) {
        p->detail = arena_printf(&p->arena, "%c%s", detail_delimiter_or_usual(t->delimiter), t->detail);
        p->detail_by_alias = t->alias[0] != '\0';
    }
    TRY_ALLOC(p->detail);
    return OK;
}

/* --- an earlier attempt without a result --- */

static struct header_search search_for(const struct relay_parcel *p)
{
    struct slice field = slice_make(p->work->message->prefix.data, p->work->message->prefix.len);
    (void)piece_cut(&field, ':');
    return (struct header_search){.field = QUEUE_DELIVERY_ID_FIELD,
                                  .value = slice_trim(field),
                                  .since_s = (int64_t)(p->work->accepted_ms / 1000) - CLOCK_MARGIN_S};
}

static void set_found(struct relay_parcel *p, const char *text)
{
    Pb__QueueReply *reply = relay_status_reply(&p->arena, "2.0.0", text, "", false);
    relay_status_set(&p->statuses, 0,
                     (struct relay_rcpt_status){.result = RELAY_DELIVERED, .reply = reply, .final = true});
    p->statuses.delivered = true;
}

static enum err look_here(struct source_delivery *d)
{
    const struct header_search search = search_for(d->parcel);
    struct folder folder;
    enum err e = folders_find_message(d->backend, &d->account, &search, d->arena, &folder);
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    TRY(e);
    set_found(d->parcel, "an earlier attempt has delivered it to the source, and it was imported");
    return OK;
}

/* A source without IMAP cannot be asked before the switch, so the account's other mail may pass meanwhile. */
static enum err look_at_source(struct source_delivery *d, const Pb__Source *source, const char *user)
{
    const struct header_search search = search_for(d->parcel);
    bool found = false;
    TRY(buf_append_str(
        &d->why, "the source (the old server) may have the message from an earlier attempt, and cannot be asked: "));
    enum err e =
        source_search(d->parcel->relay->config.sources, source, user, &search, &d->session.dial, &found, &d->why);
    relay_session_close(&d->session);
    d->parcel->result.passable = e != OK;
    TRY(e);
    buf_reset(&d->why);
    if (found) {
        set_found(d->parcel, "an earlier attempt has delivered it to the source");
    }
    return OK;
}

/* --- the attempt --- */

static enum err pass_to_source(struct source_delivery *d, const char *source_name)
{
    struct relay_parcel *p = d->parcel;
    const Pb__Source *source;
    const char *user;
    p->route.site_name = arena_printf(&p->arena, "source %s", source_name);
    if (p->route.site_name == NULL) {
        p->route.site_name = QUEUE_SITE_REMOTE_NAME;
    }
    enum err e = source_find(d->backend, source_name, d->arena, &source);
    if (e == ERR_NOTFOUND || (e == OK && source->lmtp == NULL)) {
        return EXPLAIN(
            &d->why, ERR_UNSUPPORTED,
            "the account is being migrated, and no LMTP server is configured for its source (the old server)");
    }
    TRY(e);
    TRY(source_user(d->backend, p->account_name, d->arena, &user));
    if (p->work->parcel->in_doubt) {
        TRY(look_at_source(d, source, user));
    }
    if (p->statuses.delivered) {
        return OK;
    }
    return relay_lmtp_deliver(p, source, user, &d->session);
}

static enum err try_source_delivery(struct source_delivery *d)
{
    const char *source_name;
    TRY(read_remote(d, &source_name));
    if (d->frozen) {
        return ERR_LOCKED;
    }
    TRY(find_detail(d));
    if (!d->local) {
        return pass_to_source(d, source_name);
    }
    if (d->parcel->work->parcel->in_doubt) {
        return look_here(d);
    }
    return OK;
}

static uint64_t source_retry_ms(const struct relay_parcel *p)
{
    struct relay *r = p->relay;
    const uint64_t max_ms = u64_min(r->config.retry_max_ms, RETRY_MS_MAX);
    uint64_t first_ms = u64_min(r->config.retry_first_ms, max_ms);
    if (!p->result.passable) { /* a source mostly fails for a few seconds only, as when it restarts */
        first_ms = u64_min(first_ms, RELAY_TROUBLE_RETRY_MS);
    }
    uint64_t age_ms = u64_minus(relay_wall_ms(r), p->work->first_due_ms);
    uint64_t wait_ms = relay_backoff_ms(age_ms, p->work->ref->attempt, first_ms, max_ms, &r->rng);
    if (p->result.in_doubt) {
        return u64_max(wait_ms, u64_min(DOUBT_WAIT_MS, r->config.lease_ms));
    }
    return wait_ms;
}

static void end_attempt(struct source_delivery *d, enum err e)
{
    struct relay_parcel *p = d->parcel;
    const char *text = arena_slice_str(d->arena, buf_slice(&d->why));
    if (text == NULL || text[0] == '\0') {
        text = err_text(e);
    }
    if (e != OK) {
        relay_status_set_all(&p->statuses, "4.3.0", text, "", false);
    }
    p->retry_ms = source_retry_ms(p);
    relay_scheduler_finish(p);
}

void relay_source_deliver(struct list *job)
{
    struct relay_parcel *p = LIST_ENTRY(job, struct relay_parcel, node);
    SCOPED_ARENA(arena, DELIVERY_ARENA_BYTES);
    struct source_delivery d = {.parcel = p,
                                .backend = p->relay->config.backend,
                                .arena = &arena,
                                .account = {.id = {p->work->ref->account}, .shard = {p->work->shard}}};
    p->route = (struct route){.site = p->work->parcel->site, .site_name = QUEUE_SITE_REMOTE_NAME};
    relay_parcel_dequeue(p);
    if (relay_scheduler_must_release(p)) {
        relay_scheduler_release(p, 0);
        return;
    }
    buf_init(&d.why, SOURCE_WHY_BYTES);
    p->source_session = &d.session;
    enum err e = try_source_delivery(&d);
    p->source_session = NULL;
    if (d.frozen) {
        relay_scheduler_release(p, RELAY_TROUBLE_RETRY_MS);
    } else if (e == OK && d.local && !p->statuses.delivered) {
        relay_pool_add(&p->relay->storing, &p->node);
    } else {
        end_attempt(&d, e);
    }
    buf_fini(&d.why);
    relay_session_close(&d.session); /* after the result is on its way, since QUIT waits */
}
