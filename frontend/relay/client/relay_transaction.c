#include "frontend/relay/client/relay_transaction.h"

#include "frontend/relay/client/relay_block.h"
#include "frontend/relay/client/relay_body.h"
#include "proto/base/scope.h"

#define COMMANDS_BYTES_MAX (64u << 10)

/* Indexes into the message's recipients. */
struct rcpt_set {
    uint8_t at[QUEUE_PARCEL_RCPTS_MAX];
    size_t n;
};

struct transaction {
    struct relay_session *session;
    const struct relay_delivery *delivery;
    struct relay_statuses *statuses;
    const struct route_hop *hop;
    struct relay_envelope envelope;
    struct slice unsent;   /* commands */
    bool begun;            /* the server has taken a MAIL, or refused it for good */
    bool names_recipients; /* The server has accepted MAIL. */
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

static Pb__QueueOutcome__Result result_of(const struct relay_session *session)
{
    const struct relay_reply *reply = &session->reply;
    if (reply->code < 300) {
        return RELAY_DELIVERED;
    }
    /* 530 asks for AUTH or TLS, which the operator can fix while the mail waits. */
    if (reply->code < 500 || reply->code == 530 || session->insists_on_tls ||
        (reply->code == 552 && strcmp(reply->status, "5.5.3") == 0)) {
        return RELAY_DEFERRED;
    }
    return RELAY_FAILED;
}

/* A server that is not told the time of DELIVERBY cannot report that it has passed (RFC 2852, 4.1.4.2). */
static bool server_will_notify(const struct transaction *t)
{
    const struct relay_capabilities *capabilities = &t->session->capabilities;
    return relay_supports(capabilities, RELAY_DSN) &&
           (t->delivery->message.info->deliver_by_ms == 0 || relay_supports(capabilities, RELAY_DELIVERBY));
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

/* Many machines have an IPv6 address without a name or a reputation, so IPv4 decides. A refusal by IPv4
 * counts unless IPv6 has just brought a deferral. */
static bool other_family_decides(const struct transaction *t, const struct relay_rcpt_status *so_far)
{
    if (route_hop_is_ipv6(t->hop)) {
        return may_have_ipv4(t->delivery->route);
    }
    return so_far->ipv6 && so_far->result == RELAY_DEFERRED;
}

/* The last reply is the status of these recipients. A reply to MAIL cannot concern them, since it precedes RCPT. */
static void set_status_from_reply(struct transaction *t, const uint8_t *rcpts, size_t n)
{
    struct relay_reply *reply = &t->session->reply;
    struct relay_rcpt_status status = {.result = result_of(t->session), .ipv6 = route_hop_is_ipv6(t->hop)};
    bool doubtful = status.result == RELAY_FAILED && may_concern_our_address(reply);
    if (status.result == RELAY_DEFERRED) {
        reply->status[0] = '4';
    }
    status.own_block = status.result == RELAY_FAILED && (!t->names_recipients || relay_reply_is_own_block(reply));
    status.passed_dsn = status.result == RELAY_DELIVERED && server_will_notify(t);
    status.reply = relay_status_reply(t->statuses->arena, reply->status, reply->text, t->hop->host, true);
    for (size_t i = 0; i < n; i++) {
        bool left_open = doubtful && other_family_decides(t, &t->statuses->rcpts[rcpts[i]]);
        t->statuses->ipv6_refused |= left_open && status.ipv6;
        status.final = status.result != RELAY_DEFERRED && !left_open;
        relay_status_set(t->statuses, rcpts[i], status);
    }
}

/* --- commands --- */

static enum err write_commands(const struct transaction *t, struct buf *out)
{
    TRY(relay_envelope_mail(&t->envelope, out));
    for (size_t i = 0; i < t->offered.n; i++) {
        TRY(relay_envelope_rcpt(&t->envelope, t->delivery->message.rcpts[t->offered.at[i]], out));
    }
    return buf_append_str(out, "DATA\r\n");
}

/* Sends the next command unless it has left already, and reads its reply: one of this class, or a refusal. */
static enum err next_reply(struct transaction *t, const char *what, unsigned good_class)
{
    struct slice now = t->unsent;
    if (!relay_supports(&t->session->capabilities, RELAY_PIPELINING)) {
        now = slice_sub(now, 0, slice_find(now, '\n') + 1);
    }
    if (now.n > 0) {
        t->unsent = slice_sub(t->unsent, now.n, t->unsent.n);
        TRY(relay_session_write(t->session, now));
        TRY(relay_session_flush(t->session, what));
    }
    TRY(relay_session_read(t->session, what, t->session->config->timeout_ms));
    if (t->session->reply.code < 400 && t->session->reply.code / 100 != good_class) {
        return relay_session_refused(t->session);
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
    if (t->session->reply.code < 400) {
        return relay_session_command(t->session, ".", "");
    }
    return OK;
}

static enum err offer_recipients(struct transaction *t)
{
    const struct relay_reply *reply = &t->session->reply;
    for (size_t i = 0; i < t->offered.n; i++) {
        TRY(next_reply(t, "RCPT", 2));
        if (reply->code < 400) {
            t->accepted.at[t->accepted.n++] = t->offered.at[i];
        } else if (i > 0 && says_too_many(reply)) {
            t->surplus.at[t->surplus.n++] = t->offered.at[i];
        } else {
            set_status_from_reply(t, &t->offered.at[i], 1);
        }
    }
    return OK;
}

static enum err offer_message(struct transaction *t)
{
    TRY(next_reply(t, "DATA", 3));
    if (t->session->reply.code < 400) {
        TRY(relay_body_send(t->session, t->delivery, &t->envelope));
        t->session->needs_reset = false;
    }
    set_status_from_reply(t, t->accepted.at, t->accepted.n);
    if (!t->session->awaits_command) {
        return relay_session_fail(t->session, "4.4.2", "the server has ended the session during the message");
    }
    return OK;
}

static enum err reset_session(struct relay_session *session)
{
    TRY(relay_session_command(session, "RSET", ""));
    if (session->reply.code >= 300) {
        return relay_session_refused(session);
    }
    return OK;
}

static enum err transact_once(struct transaction *t)
{
    const struct relay_reply *reply = &t->session->reply;
    SCOPED_BUF(commands, COMMANDS_BYTES_MAX);
    if (write_commands(t, &commands) != OK) {
        return relay_session_fail(t->session, "4.1.3", "the addresses cannot be written for this server");
    }
    t->unsent = buf_slice(&commands);
    if (t->session->needs_reset) {
        TRY(reset_session(t->session));
    }
    t->session->needs_reset = true;
    t->session->transactions++;
    TRY(next_reply(t, "MAIL", 2));
    if (reply->code / 100 == 4 && t->session->transactions > 1) { /* perhaps a limit of messages in one session */
        return relay_session_refused(t->session);
    }
    t->begun = true;
    t->names_recipients = reply->code < 400;
    if (!t->names_recipients) {
        set_status_from_reply(t, t->offered.at, t->offered.n);
        return skip_replies(t, t->offered.n);
    }
    TRY(offer_recipients(t));
    if (t->accepted.n == 0) {
        return skip_replies(t, 0);
    }
    return offer_message(t);
}

/* The first recipient of a transaction is never surplus, so this ends. A delivery ends it, too: the surplus then has no
 * status, and comes back from the queue at once. */
static enum err transact_all(struct transaction *t)
{
    while (t->offered.n > 0 && !t->statuses->delivered) {
        t->accepted.n = t->surplus.n = 0;
        TRY(transact_once(t));
        t->offered = t->surplus;
    }
    for (size_t i = 0; i < t->offered.n; i++) {
        t->statuses->rcpts[t->offered.at[i]] = (struct relay_rcpt_status){.reply = NULL};
    }
    return OK;
}

static void consider_recipient(struct transaction *t, uint8_t rcpt)
{
    const struct relay_obstacle *obstacle = relay_envelope_obstacle(&t->envelope, t->delivery->message.rcpts[rcpt]);
    if (obstacle == NULL) {
        t->offered.at[t->offered.n++] = rcpt;
        return;
    }
    t->statuses->smtputf8_missing |= strcmp(obstacle->status, RELAY_STATUS_NO_SMTPUTF8) == 0;
    Pb__QueueReply *why = relay_status_reply(t->statuses->arena, obstacle->status, obstacle->text, t->hop->host, false);
    relay_status_set(t->statuses, rcpt, (struct relay_rcpt_status){.result = RELAY_FAILED, .reply = why});
}

enum err relay_transaction_run(struct relay_session *session, const struct relay_delivery *d,
                               const struct route_hop *hop)
{
    struct transaction t = {.session = session, .delivery = d, .statuses = d->statuses, .hop = hop};
    bool used = session->transactions > 0;
    session->stage = RELAY_SENDING;
    t.envelope = relay_envelope_make(&d->message, &session->capabilities, d->hooks->wall_ms(d->user));
    t.envelope.downgrade = t.envelope.downgrade || t.statuses->long_lines_refused;
    for (size_t i = 0; i < t.statuses->n; i++) {
        if (!t.statuses->rcpts[i].final) {
            consider_recipient(&t, (uint8_t)i);
        }
    }
    enum err e = transact_all(&t);
    if (e != OK && used && !t.begun) {
        return ERR_STALE;
    }
    return e;
}
