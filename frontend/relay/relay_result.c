/* What became of a parcel's recipients, and the result that storage gets. */
#include "frontend/relay/relay_backoff.h"
#include "frontend/relay/relay_internal.h"

static char *clean_copy(struct arena *arena, const char *text)
{
    char clean[QUEUE_REPLY_BYTES_MAX + 1];
    clean[0] = '\0';
    relay_text_append(clean, slice_str(text));
    return arena_strdup(arena, clean);
}

Pb__QueueReply *relay_words(struct arena *arena, const char *status, const char *text, const char *host, bool remote)
{
    static Pb__QueueReply lost = {.base = PROTOBUF_C_MESSAGE_INIT(&pb__queue_reply__descriptor),
                                  .status = "4.3.0",
                                  .text = "there was no memory for the reply",
                                  .host = ""};
    Pb__QueueReply words = PB__QUEUE_REPLY__INIT;
    words.status = clean_copy(arena, status);
    words.text = clean_copy(arena, text);
    words.host = clean_copy(arena, host);
    words.remote = remote;
    Pb__QueueReply *copy = arena_dup(arena, &words, sizeof(words));
    if (copy == NULL || words.status == NULL || words.text == NULL || words.host == NULL) {
        return &lost;
    }
    return copy;
}

/* Mail that one server cannot take waits if another one may take it later. What a server has said tells the sender more
 * than that the next one was silent. */
static int fate_weight(const struct relay_fate *fate)
{
    if (fate->final) {
        return 3;
    }
    if (fate->reply == NULL || fate->result == RELAY_FAILED) {
        return 0;
    }
    return 1 + fate->reply->remote;
}

void relay_fate_note(struct relay_parcel *p, size_t rcpt, struct relay_fate fate)
{
    if (!p->fates[rcpt].final && fate_weight(&fate) >= fate_weight(&p->fates[rcpt])) {
        p->fates[rcpt] = fate;
        p->delivered = p->delivered || fate.result == RELAY_DELIVERED;
    }
}

void relay_fates_note(struct relay_parcel *p, Pb__QueueReply *reply)
{
    struct relay_fate fate = {.result = reply->status[0] == '5' ? RELAY_FAILED : RELAY_DEFERRED, .reply = reply};
    for (size_t i = 0; i < p->work->parcel->n_rcpts; i++) {
        relay_fate_note(p, i, fate);
    }
}

size_t relay_fates_final(const struct relay_parcel *p)
{
    size_t n = 0;
    for (size_t i = 0; i < p->work->parcel->n_rcpts; i++) {
        n += p->fates[i].final;
    }
    return n;
}

static bool outcome_fits(const Pb__QueueOutcome *o, const struct relay_fate *fate)
{
    return o->result == fate->result && o->passed_dsn == fate->passed_dsn &&
           strcmp(o->reply->text, fate->reply->text) == 0 && strcmp(o->reply->host, fate->reply->host) == 0;
}

/* Neighbours with the same fate share an outcome. */
static void gather_outcomes(struct relay_parcel *p)
{
    Pb__QueueOutcome *o = NULL;
    for (size_t i = 0; i < p->work->parcel->n_rcpts; i++) {
        const struct relay_fate *fate = &p->fates[i];
        if (fate->reply == NULL) { /* there was no room for it in the transaction */
            p->result.retry_ms = 0;
            continue;
        }
        if (o == NULL || !outcome_fits(o, fate)) {
            o = &p->outcomes[i];
            pb__queue_outcome__init(o);
            o->rcpts = &p->outcome_rcpts[i];
            o->result = fate->result;
            o->reply = fate->reply;
            o->passed_dsn = fate->passed_dsn;
            p->result.outcomes[p->result.n_outcomes++] = o;
        }
        o->rcpts[o->n_rcpts++] = p->work->parcel->rcpts[i]->n;
        p->n_failed += fate->result == RELAY_FAILED && p->work->parcel->action == PB__QUEUE_ACTION__ACTION_NONE;
    }
}

/* The mail stays for its whole lifetime, in which an operator can mend the server that refuses it. */
static void defer_failures(struct relay_parcel *p)
{
    for (size_t i = 0; i < p->work->parcel->n_rcpts; i++) {
        if (p->fates[i].result == RELAY_FAILED) {
            p->fates[i].result = RELAY_DEFERRED;
        }
    }
}

static void hand_in(struct relay_parcel *p)
{
    relay_site_leave(p);
    relay_domain_leave(&p->domain);
    relay_report_result(p);
}

/* What keeps mail from our own users is mostly over within seconds, as an election is. */
static uint64_t first_retry_ms(const struct relay_parcel *p)
{
    if (relay_is_local(p->work)) {
        return u64_min(p->relay->config.retry_first_ms, RELAY_TROUBLE_RETRY_MS);
    }
    return p->relay->config.retry_first_ms;
}

void relay_parcel_finish(struct relay_parcel *p)
{
    struct relay *r = p->relay;
    uint64_t age_ms = u64_minus(relay_wall_ms(r), p->work->first_due_ms);
    p->result.what = PB__QUEUE_RESULT__WHAT__TRIED;
    p->result.retry_ms =
        (uint32_t)relay_backoff_ms(age_ms, p->work->ref->attempt, first_retry_ms(p), r->config.retry_max_ms, &r->rng);
    if (p->retry_ms != 0) {
        p->result.retry_ms = (uint32_t)p->retry_ms;
    }
    if ((p->work->message->flags & QUEUE_FLAG_KEEP) != 0) {
        defer_failures(p);
    }
    gather_outcomes(p);
    if (p->work->parcel->action == PB__QUEUE_ACTION__ACTION_NONE) {
        relay_log_attempt(p);
    }
    hand_in(p);
}

void relay_parcel_release(struct relay_parcel *p, uint64_t retry_ms)
{
    p->result.what = PB__QUEUE_RESULT__WHAT__RELEASE;
    p->result.retry_ms = (uint32_t)retry_ms;
    hand_in(p);
}

void relay_parcel_settled(struct relay_parcel *p)
{
    if (p->reporting) { /* a renewal that is on its way still needs the parcel */
        relay_parcel_release(p, 0);
    } else {
        relay_parcel_free(p);
    }
}
