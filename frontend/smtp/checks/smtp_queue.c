#include "frontend/smtp/checks/smtp_queue.h"

#include "frontend/backend/any_shard.h"
#include "frontend/mail/submit.h"
#include "frontend/smtp/checks/smtp_notify.h"

#define WAIT_STEP_MS 50
#define WAIT_STEPS_MAX 100

/* A cluster stays at its first level only until its nodes have met. */
static bool cluster_is_new(const struct smtp_session *s)
{
    return !backend_has(s->cfg->backend, FEATURE_CLUSTER);
}

bool smtp_queue_ready(struct smtp_session *s)
{
    for (; cluster_is_new(s) && s->queue_waits < WAIT_STEPS_MAX; s->queue_waits++) {
        conn_pause(s->conn, WAIT_STEP_MS);
    }
    return backend_has(s->cfg->backend, FEATURE_QUEUE);
}

/* The account may have moved since the login. */
static enum err prepare_user(struct smtp_session *s, struct arena *scratch)
{
    const Pb__ReadResolveResult *r = NULL;
    TRY(backend_resolve(s->cfg->backend, slice_str(s->account.name), scratch, &r));
    if (r->n_targets == 1 && r->targets[0]->account == s->account.id.v) {
        s->account.shard.v = r->targets[0]->shard;
    }
    s->envelope.user = s->account.name;
    s->envelope.user_account = s->account.id;
    s->envelope.shard = s->account.shard;
    return OK;
}

enum err smtp_queue_prepare(struct smtp_session *s, struct arena *scratch)
{
    struct smtp_envelope *e = &s->envelope;
    if (e->shard.v != 0) {
        return OK;
    }
    if (s->authenticated) {
        TRY(prepare_user(s, scratch));
    } else {
        e->shard = any_shard(s->cfg->backend);
    }
    e->copies_wait = true;
    e->relays = s->cfg->relay_accept;
    e->hold_bytes = outgoing_relay_hold(&s->cfg->submit).n;
    return OK;
}

/* BINARYMIME is missing: mail programs encode their attachments themselves. */
static unsigned offer_to_users(const struct smtp_session *s)
{
    unsigned what = SMTP_OFFER_AUTH;
    if (!cluster_is_new(s) && !backend_has(s->cfg->backend, FEATURE_QUEUE)) {
        return what;
    }
    if (conn_is_tls(s->conn)) {
        what |= SMTP_OFFER_REQUIRETLS;
    }
    return what | SMTP_OFFER_DSN | SMTP_OFFER_SCHEDULE;
}

/* Without DSN the client sends the notices itself. REQUIRETLS needs no queue: without one, no mail is passed on. */
static unsigned offer_to_servers(const struct smtp_session *s)
{
    unsigned what = SMTP_OFFER_BINARY;
    if (smtp_notify_possible(s)) {
        what |= SMTP_OFFER_DSN | SMTP_OFFER_LENIENT;
    }
    if (conn_is_tls(s->conn)) {
        what |= SMTP_OFFER_REQUIRETLS;
    }
    return what;
}

struct smtp_offer smtp_queue_offer(const struct smtp_session *s)
{
    struct smtp_offer offer = {0};
    if (s->role == SMTP_ROLE_SUBMISSION) {
        offer.what = SMTP_OFFER_ESMTP | offer_to_users(s);
        offer.now_ms = backend_wall_ms(s->cfg->backend);
    } else {
        offer.what = SMTP_OFFER_ESMTP | offer_to_servers(s);
    }
    if (s->envelope.options.utf8) {
        offer.what |= SMTP_OFFER_UTF8;
    }
    return offer;
}
