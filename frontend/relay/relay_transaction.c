/* MAIL, RCPT and DATA (RFC 5321, 3.3), in one write where the server offers PIPELINING (RFC 2920). */
#include "frontend/relay/relay_envelope.h"
#include "frontend/relay/relay_internal.h"
#include "proto/base/scope.h"

#define COMMANDS_BYTES_MAX (64u << 10)

/* Indexes into the parcel's recipients. */
struct rcpt_set {
    uint8_t at[QUEUE_PARCEL_RCPTS_MAX];
    size_t n;
};

struct transaction {
    struct relay_courier *courier;
    struct relay_client *client;
    struct relay_parcel *parcel;
    const struct route_hop *hop;
    struct relay_envelope envelope;
    struct slice unsent; /* commands */
    bool begun;          /* the server has taken a MAIL, or refused it for good */
    struct rcpt_set offered, accepted;
    struct rcpt_set surplus; /* too many for this transaction */
};

/* --- what replies mean --- */

/* RFC 821 had 552 for it, which otherwise means a full mailbox (RFC 5321, 4.5.3.1.10). Without a status that tells, the
 * recipient is offered again, and the reply counts when no other recipient is in front of it. */
static bool says_too_many(const struct relay_reply *reply)
{
    return (reply->code == 452 || reply->code == 552) &&
           (strcmp(reply->status + 1, ".5.3") == 0 || strcmp(reply->status + 1, ".0.0") == 0);
}

static Pb__QueueOutcome__Result result_of(const struct relay_client *client)
{
    const struct relay_reply *reply = &client->reply;
    if (reply->code < 300) {
        return RELAY_DELIVERED;
    }
    /* 530 asks for AUTH or TLS, which the operator can mend while the mail waits. */
    if (reply->code < 500 || reply->code == 530 || client->insists_on_tls ||
        (reply->code == 552 && strcmp(reply->status, "5.5.3") == 0)) {
        return RELAY_DEFERRED;
    }
    return RELAY_FAILED;
}

/* A server that is not told the time of DELIVERBY cannot report that it has passed (RFC 2852, 4.1.4.2). */
static bool server_will_notify(const struct transaction *t)
{
    const struct relay_offer *offer = &t->client->offer;
    return relay_offers(offer, RELAY_DSN) &&
           (t->parcel->work->message->deliver_by_ms == 0 || relay_offers(offer, RELAY_DELIVERBY));
}

/* Whether a refusal may be meant for our address rather than for the message. */
static bool may_concern_our_address(const struct relay_reply *reply)
{
    static const char *const words[] = {"ptr", "reverse", "rdns", "ipv6", NULL};
    return relay_status_is_policy(reply->status) || relay_reply_mentions(reply, words);
}

/* A host that is left out for now may have one. */
static bool may_have_ipv4(const struct route *route)
{
    for (size_t i = 0; i < route->n_hops; i++) {
        if (!route_hop_is_ipv6(&route->hops[i])) {
            return true;
        }
    }
    return route->status != NULL && route->status[0] == '4';
}

/* Many machines have an IPv6 address without a name or a reputation, so IPv4 has the last word. A refusal by IPv4
 * counts unless IPv6 has just brought a deferral. */
static bool other_family_decides(const struct transaction *t, const struct relay_fate *so_far)
{
    if (route_hop_is_ipv6(t->hop)) {
        return may_have_ipv4(&t->parcel->route);
    }
    return so_far->ipv6 && so_far->result == RELAY_DEFERRED;
}

/* The last reply is the fate of these recipients. */
static void note_reply(struct transaction *t, const uint8_t *rcpts, size_t n)
{
    struct relay_reply *reply = &t->client->reply;
    struct relay_fate fate = {.result = result_of(t->client), .ipv6 = route_hop_is_ipv6(t->hop)};
    bool doubtful = fate.result == RELAY_FAILED && may_concern_our_address(reply);
    if (fate.result == RELAY_DEFERRED) {
        reply->status[0] = '4';
    }
    fate.passed_dsn = fate.result == RELAY_DELIVERED && server_will_notify(t);
    fate.reply = relay_words(&t->parcel->arena, reply->status, reply->text, t->hop->host, true);
    for (size_t i = 0; i < n; i++) {
        bool left_open = doubtful && other_family_decides(t, &t->parcel->fates[rcpts[i]]);
        t->parcel->ipv6_refused |= left_open && fate.ipv6;
        fate.final = fate.result != RELAY_DEFERRED && !left_open;
        relay_fate_note(t->parcel, rcpts[i], fate);
    }
}

/* --- commands --- */

static enum err write_commands(const struct transaction *t, struct buf *out)
{
    TRY(relay_envelope_mail(&t->envelope, out));
    for (size_t i = 0; i < t->offered.n; i++) {
        TRY(relay_envelope_rcpt(&t->envelope, t->parcel->work->parcel->rcpts[t->offered.at[i]], out));
    }
    return buf_append_str(out, "DATA\r\n");
}

/* Sends the next command unless it has left already, and reads its reply: one of this class, or a refusal. */
static enum err next_reply(struct transaction *t, const char *what, unsigned good_class)
{
    struct slice now = t->unsent;
    if (!relay_offers(&t->client->offer, RELAY_PIPELINING)) {
        now = slice_sub(now, 0, slice_find(now, '\n') + 1);
    }
    if (now.n > 0) {
        t->unsent = slice_sub(t->unsent, now.n, t->unsent.n);
        TRY(relay_client_write(t->client, now));
        TRY(relay_client_flush(t->client, what));
    }
    TRY(relay_client_read(t->client, what, t->client->config->timeout_ms));
    if (t->client->reply.code < 400 && t->client->reply.code / 100 != good_class) {
        return relay_client_refused(t->client);
    }
    return OK;
}

/* Reads the replies to pipelined commands that have lost their purpose. A server that says 354 all the same gets an
 * empty message for nobody (RFC 2920, 3.1). */
static enum err skip_replies(struct transaction *t, size_t n_rcpts)
{
    if (t->unsent.n > 0) {
        return OK;
    }
    for (size_t i = 0; i < n_rcpts; i++) {
        TRY(next_reply(t, "RCPT", 2));
    }
    TRY(next_reply(t, "DATA", 3));
    if (t->client->reply.code < 400) {
        return relay_client_command(t->client, ".", "");
    }
    return OK;
}

static enum err offer_recipients(struct transaction *t)
{
    const struct relay_reply *reply = &t->client->reply;
    for (size_t i = 0; i < t->offered.n; i++) {
        TRY(next_reply(t, "RCPT", 2));
        if (reply->code < 400) {
            t->accepted.at[t->accepted.n++] = t->offered.at[i];
        } else if (i > 0 && says_too_many(reply)) {
            t->surplus.at[t->surplus.n++] = t->offered.at[i];
        } else {
            note_reply(t, &t->offered.at[i], 1);
        }
    }
    return OK;
}

static enum err offer_message(struct transaction *t)
{
    TRY(next_reply(t, "DATA", 3));
    if (t->client->reply.code < 400) {
        TRY(relay_body_send(t->courier, &t->envelope));
        t->courier->needs_reset = false;
    }
    note_reply(t, t->accepted.at, t->accepted.n);
    if (!t->client->in_step) {
        return relay_client_fail(t->client, "4.4.2", "the server has ended the session during the message");
    }
    return OK;
}

static enum err reset_session(struct relay_courier *c)
{
    TRY(relay_client_command(&c->client, "RSET", ""));
    if (c->client.reply.code >= 300) {
        return relay_client_refused(&c->client);
    }
    return OK;
}

static enum err transact_once(struct transaction *t)
{
    const struct relay_reply *reply = &t->client->reply;
    SCOPED_BUF(commands, COMMANDS_BYTES_MAX);
    if (write_commands(t, &commands) != OK) {
        return relay_client_fail(t->client, "4.1.3", "the addresses cannot be written for this server");
    }
    t->unsent = buf_slice(&commands);
    if (t->courier->needs_reset) {
        TRY(reset_session(t->courier));
    }
    t->courier->needs_reset = true;
    t->client->transactions++;
    TRY(next_reply(t, "MAIL", 2));
    if (reply->code / 100 == 4 && t->client->transactions > 1) { /* perhaps a limit of messages in one session */
        return relay_client_refused(t->client);
    }
    t->begun = true;
    if (reply->code >= 400) {
        note_reply(t, t->offered.at, t->offered.n);
        return skip_replies(t, t->offered.n);
    }
    TRY(offer_recipients(t));
    if (t->accepted.n == 0) {
        return skip_replies(t, 0);
    }
    return offer_message(t);
}

/* The first recipient of a transaction is never surplus, so this ends. A delivery ends it, too: the surplus then has no
 * fate, and comes back from the queue at once. */
static enum err transact_all(struct transaction *t)
{
    while (t->offered.n > 0 && !t->parcel->delivered) {
        t->accepted.n = t->surplus.n = 0;
        TRY(transact_once(t));
        t->offered = t->surplus;
    }
    for (size_t i = 0; i < t->offered.n; i++) {
        t->parcel->fates[t->offered.at[i]] = (struct relay_fate){.reply = NULL};
    }
    return OK;
}

static void consider_recipient(struct transaction *t, uint8_t rcpt)
{
    struct relay_parcel *p = t->parcel;
    const struct relay_obstacle *obstacle = relay_envelope_obstacle(&t->envelope, p->work->parcel->rcpts[rcpt]);
    if (obstacle == NULL) {
        t->offered.at[t->offered.n++] = rcpt;
        return;
    }
    Pb__QueueReply *why = relay_words(&p->arena, obstacle->status, obstacle->text, t->hop->host, false);
    relay_fate_note(p, rcpt, (struct relay_fate){.result = RELAY_FAILED, .reply = why});
}

enum err relay_transact(struct relay_courier *c, const struct route_hop *hop)
{
    struct relay_parcel *p = c->parcel;
    struct transaction t = {.courier = c, .client = &c->client, .parcel = p, .hop = hop};
    bool used = c->client.transactions > 0;
    c->stage = RELAY_SENDING;
    t.envelope = relay_envelope_make(p->work, &c->client.offer, relay_wall_ms(p->relay));
    t.envelope.downgrade = t.envelope.downgrade || p->long_lines_refused;
    for (size_t i = 0; i < p->work->parcel->n_rcpts; i++) {
        if (!p->fates[i].final) {
            consider_recipient(&t, (uint8_t)i);
        }
    }
    enum err e = transact_all(&t);
    if (e != OK && used && !t.begun) {
        return ERR_STALE;
    }
    return e;
}
