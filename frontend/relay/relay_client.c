#include "frontend/relay/relay_client.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "frontend/net/fiber.h"
#include "proto/base/b64.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define QUIT_MS 1000
#define AUTH_BYTES_MAX 12288 /* RFC 4954, 4 */

/* --- failures --- */

enum err relay_client_fail(struct relay_client *c, const char *status, const char *format, ...)
{
    if (c->interrupted) {
        (void)snprintf(c->text, sizeof(c->text), "the server stalled while other mail waited for a connection");
        (void)snprintf(c->status, sizeof(c->status), "4.4.2");
        c->remote = false;
        return ERR_UNAVAILABLE;
    }
    va_list args;
    va_start(args, format);
    (void)vsnprintf(c->text, sizeof(c->text), format, args);
    va_end(args);
    (void)snprintf(c->status, sizeof(c->status), "%s", status);
    c->remote = false;
    return ERR_UNAVAILABLE;
}

enum err relay_client_refused(struct relay_client *c)
{
    if (c->reply.code < 400) {
        c->in_step = false;
        return relay_client_fail(c, "4.5.0", "a reply that does not fit the command: %s", c->reply.text);
    }
    enum err e = relay_client_fail(c, c->reply.status, "%s", c->reply.text);
    c->status[0] = '4';
    c->remote = true;
    return e;
}

/* --- commands and replies --- */

static void wait_begin(struct relay_client *c)
{
    c->waits_since_ms = loop_now_ms(fiber_loop());
}

/* Passes the result of the wait on. */
static enum err wait_end(struct relay_client *c, enum err result)
{
    c->waits_since_ms = 0;
    return result;
}

enum err relay_client_write(struct relay_client *c, struct slice bytes)
{
    c->in_step = false;
    if (dial_write(c->dial, bytes) != OK) {
        return relay_client_fail(c, "4.4.2", "cannot write to the server: %s", dial_failure(c->dial));
    }
    return OK;
}

enum err relay_client_flush(struct relay_client *c, const char *what)
{
    wait_begin(c);
    if (wait_end(c, dial_flush(c->dial, c->config->timeout_ms)) != OK) {
        return relay_client_fail(c, "4.4.2", "cannot send %s: %s", what, dial_failure(c->dial));
    }
    return OK;
}

static enum err parse_input(struct relay_client *c, const char *what)
{
    struct slice rest = dial_peek(c->dial);
    size_t before = rest.n;
    if (relay_reply_parse(&c->reply, &rest) != OK) {
        return relay_client_fail(c, "4.5.0", "the reply to %s is not SMTP, or too long", what);
    }
    dial_consume(c->dial, before - rest.n);
    return OK;
}

static enum err await_reply(struct relay_client *c, const char *what, uint64_t timeout_ms)
{
    uint64_t deadline_ms = loop_now_ms(fiber_loop()) + timeout_ms;
    c->reply = (struct relay_reply){.complete = false};
    c->in_step = false;
    TRY(parse_input(c, what));
    while (!c->reply.complete) {
        uint64_t left_ms = u64_minus(deadline_ms, loop_now_ms(fiber_loop()));
        if (left_ms == 0) {
            return relay_client_fail(c, "4.4.2", "no reply to %s: timed out", what);
        }
        if (dial_read(c->dial, left_ms) != OK) {
            return relay_client_fail(c, "4.4.2", "no reply to %s: %s", what, dial_failure(c->dial));
        }
        TRY(parse_input(c, what));
    }
    return OK;
}

/* RFC 3207 has 530 for it, and servers use other codes, too. x.1.x and x.2.x are about an address or a mailbox. */
static bool asks_for_tls(const struct relay_reply *reply)
{
    static const char *const words[] = {"tls", "ssl", "encrypt", NULL};
    const char *detail = reply->status + 1;
    if (reply->code < 400 || strncmp(detail, ".1.", 3) == 0 || strncmp(detail, ".2.", 3) == 0) {
        return false;
    }
    return reply->code == 530 || strcmp(detail, ".7.10") == 0 || strcmp(detail, ".7.11") == 0 ||
           relay_reply_mentions(reply, words);
}

static void weigh_reply(struct relay_client *c)
{
    static const char cause[] = " (the TLS handshake with this server had failed)";
    c->insists_on_tls = c->handshake_failed && asks_for_tls(&c->reply);
    if (c->insists_on_tls) {
        c->reply.text[sizeof(c->reply.text) - sizeof(cause)] = '\0';
        relay_text_append(c->reply.text, slice_str(cause));
        return;
    }
    enum relay_signal signal = relay_signal_of(&c->reply);
    if (signal > c->signal) {
        c->signal = signal;
        memcpy(c->signal_status, c->reply.status, sizeof(c->signal_status));
    }
}

enum err relay_client_read(struct relay_client *c, const char *what, uint64_t timeout_ms)
{
    wait_begin(c);
    TRY(wait_end(c, await_reply(c, what, timeout_ms)));
    weigh_reply(c);
    if (c->reply.code == 421) {
        return relay_client_refused(c);
    }
    c->in_step = c->reply.code / 100 != 3;
    return OK;
}

static enum err send_line(struct relay_client *c, const char *what, struct slice line)
{
    TRY(relay_client_write(c, line));
    TRY(relay_client_write(c, slice_str("\r\n")));
    TRY(relay_client_flush(c, what));
    return relay_client_read(c, what, c->config->timeout_ms);
}

enum err relay_client_command(struct relay_client *c, const char *verb, const char *argument)
{
    TRY(relay_client_write(c, slice_str(verb)));
    if (argument[0] != '\0') {
        TRY(relay_client_write(c, slice_str(" ")));
    }
    return send_line(c, verb, slice_make(argument, strcspn(argument, "\r\n")));
}

static enum err expect_class(struct relay_client *c, unsigned first_digit)
{
    if (c->reply.code / 100 != first_digit) {
        return relay_client_refused(c);
    }
    return OK;
}

/* --- AUTH (RFC 4954, 4616) --- */

/* The parts with a NUL between them, in base64. */
static enum err encode_secret(const char *const *parts, size_t n, struct buf *out)
{
    SCOPED(buf_wipe) struct buf plain = {.limit_bytes = AUTH_BYTES_MAX};
    for (size_t i = 0; i < n; i++) {
        TRY(buf_append(&plain, parts[i], strlen(parts[i]) + 1));
    }
    return b64_encode(out, slice_sub(buf_slice(&plain), 0, plain.len - 1));
}

static enum err send_secret(struct relay_client *c, const char *const *parts, size_t n)
{
    SCOPED(buf_wipe) struct buf line = {.limit_bytes = AUTH_BYTES_MAX};
    if (encode_secret(parts, n, &line) != OK) {
        return relay_client_fail(c, "4.3.5", "the login for the smarthost is too long");
    }
    return send_line(c, "AUTH", buf_slice(&line));
}

static enum err log_in_at(struct relay_client *c, const struct route_hop *hop)
{
    const char *const parts[] = {"", hop->user, hop->password};
    if (dial_tls_description(c->dial)[0] == '\0') {
        return relay_client_fail(c, "4.7.11", "the password for the smarthost is not sent without TLS");
    }
    if (relay_offers(&c->offer, RELAY_AUTH_PLAIN)) {
        TRY(relay_client_write(c, slice_str("AUTH PLAIN ")));
        TRY(send_secret(c, parts, 3));
        return expect_class(c, 2);
    }
    if (!relay_offers(&c->offer, RELAY_AUTH_LOGIN)) {
        return relay_client_fail(c, "4.7.4", "the smarthost offers neither AUTH PLAIN nor AUTH LOGIN");
    }
    TRY(relay_client_command(c, "AUTH", "LOGIN"));
    TRY(expect_class(c, 3));
    TRY(send_secret(c, &hop->user, 1));
    TRY(expect_class(c, 3));
    TRY(send_secret(c, &hop->password, 1));
    return expect_class(c, 2);
}

/* --- opening --- */

struct opening {
    const struct route_query *query;
    const struct route_hop *hop;
    enum route_tls tls;
    bool tls_broke;
};

static enum err connect_to_hop(struct relay_client *c, const struct route_hop *hop)
{
    if (c->cancelled || dial_new(&c->dial) != OK) {
        return relay_client_fail(c, "4.3.0", "this server cannot open a connection now");
    }
    c->server = hop->server;
    wait_begin(c);
    if (wait_end(c, dial_connect(c->dial, &hop->address, &hop->source, c->config->connect_timeout_ms)) != OK) {
        return relay_client_fail(c, "4.4.1", "cannot connect to %s: %s", hop->host, dial_failure(c->dial));
    }
    c->connected = true;
    c->reuse = hop->reuse;
    return OK;
}

/* Greeting = "220 " Domain [ SP textstring ] */
static bool greets_as_we_do(const struct relay_client *c)
{
    struct slice words = slice_str(c->reply.text);
    return slice_eq_str(piece_take(&words, ' '), "220") && slice_ieq_str(piece_take(&words, ' '), c->config->hostname);
}

/* A 554 often says that our address is on a list, which may change. Only 521 is final (RFC 7504). */
static enum err await_greeting(struct relay_client *c, const struct route_hop *hop)
{
    TRY(relay_client_read(c, "the new connection", c->config->timeout_ms));
    c->loops = !hop->smarthost && greets_as_we_do(c); /* a smarthost on this machine may share our name */
    if (c->loops) {
        return relay_client_fail(c, "5.4.6", "%s leads back to this server, which does not have the domain", hop->host);
    }
    enum err e = expect_class(c, 2);
    c->greeted = e == OK;
    if (c->reply.code == 521 && !hop->smarthost) {
        c->status[0] = '5';
    }
    return e;
}

static enum err say_hello(struct relay_client *c, const struct route_hop *hop)
{
    TRY(relay_client_command(c, "EHLO", hop->helo));
    c->offer = c->reply.offer;
    if (c->reply.code >= 500) {
        c->offer = (struct relay_offer){.extensions = 0};
        TRY(relay_client_command(c, "HELO", hop->helo));
    }
    return expect_class(c, 2);
}

/* Mail with REQUIRETLS returns when no server has the TLS that it needs (RFC 8689, 4.2.1). Other mail waits. */
static enum err tls_lacking(struct relay_client *c, const struct opening *o, enum tls_verdict verdict)
{
    const char *status = "4.7.5";
    if ((o->query->flags & QUEUE_FLAG_REQUIRETLS) != 0 && verdict != TLS_VERDICT_NO_HANDSHAKE) {
        status = "5.7.30";
    } else if (verdict == TLS_VERDICT_NOT_OFFERED) {
        status = "4.7.4";
    }
    c->below_policy = o->hop->policy != ROUTE_POLICY_NONE && verdict != TLS_VERDICT_NO_HANDSHAKE;
    return relay_client_fail(c, status, "TLS is required with %s: %s", o->hop->host, tls_verdict_text(verdict));
}

static enum err tls_handshake(struct relay_client *c, struct opening *o)
{
    struct router *router = c->config->router;
    enum tls_verdict verdict;
    c->in_step = false;
    wait_begin(c);
    o->tls_broke =
        wait_end(c, dial_start_tls(c->dial, router_tls(router), &o->hop->peer, c->config->timeout_ms, &verdict)) != OK;
    if (!c->cancelled && !c->interrupted) {
        router_count_tls(router, o->query, o->hop, verdict);
    }
    if (o->tls_broke) {
        return tls_lacking(c, o, verdict);
    }
    return OK;
}

/* With TLS 1.3 a server that wants our certificate ends the session only after our part of the handshake. */
static enum err say_hello_again(struct relay_client *c, struct opening *o)
{
    c->reply.complete = false;
    enum err e = say_hello(c, o->hop);
    o->tls_broke = e != OK && !c->reply.complete;
    return e;
}

/* RFC 3207 */
static enum err negotiate_tls(struct relay_client *c, struct opening *o)
{
    bool offered = relay_offers(&c->offer, RELAY_STARTTLS);
    if (offered) {
        TRY(relay_client_command(c, "STARTTLS", ""));
    }
    if (offered && c->reply.code == 220) {
        TRY(tls_handshake(c, o));
        return say_hello_again(c, o);
    }
    router_count_tls(c->config->router, o->query, o->hop, TLS_VERDICT_NOT_OFFERED);
    if (o->tls == ROUTE_TLS_MAY) {
        return OK;
    }
    if (offered) {
        return relay_client_refused(c);
    }
    return tls_lacking(c, o, TLS_VERDICT_NOT_OFFERED);
}

static enum err open_once(struct relay_client *c, struct opening *o)
{
    const struct route_hop *hop = o->hop;
    c->greeted = false;
    TRY(connect_to_hop(c, hop));
    if (o->tls == ROUTE_TLS_IMPLICIT) {
        TRY(tls_handshake(c, o));
    }
    TRY(await_greeting(c, hop));
    TRY(say_hello(c, hop));
    if (o->tls == ROUTE_TLS_MAY || o->tls == ROUTE_TLS_MUST) {
        TRY(negotiate_tls(c, o));
    }
    if (dial_tls_description(c->dial)[0] == '\0' || hop->peer.check == TLS_CHECK_NONE || hop->peer.testing) {
        c->offer.extensions &= ~(uint32_t)RELAY_REQUIRETLS;
    }
    if (hop->user != NULL) {
        return log_in_at(c, hop);
    }
    return OK;
}

enum err relay_client_open(struct relay_client *c, const struct route_query *q, const struct route_hop *hop)
{
    struct opening o = {.query = q, .hop = hop, .tls = hop->tls};
    c->connected = c->below_policy = c->loops = c->interrupted = c->handshake_failed = false;
    c->signal = RELAY_SIGNAL_NONE;
    enum err e = open_once(c, &o);
    if (o.tls_broke && o.tls == ROUTE_TLS_MAY && hop->user == NULL && !c->interrupted) {
        relay_client_close(c);
        c->handshake_failed = true;
        o.tls = ROUTE_TLS_OFF;
        return open_once(c, &o);
    }
    return e;
}

static enum err say_quit(struct dial *d)
{
    TRY(dial_write(d, slice_str("QUIT\r\n")));
    TRY(dial_flush(d, QUIT_MS));
    return dial_read(d, QUIT_MS);
}

void relay_client_close(struct relay_client *c)
{
    if (c->in_step) {
        (void)say_quit(c->dial); /* nothing depends on it */
    }
    dial_free(c->dial);
    c->dial = NULL;
    c->in_step = false;
    c->transactions = 0;
}

void relay_client_interrupt(struct relay_client *c)
{
    if (c->dial != NULL) {
        c->interrupted = true;
        dial_cancel(c->dial);
    }
}

void relay_client_cancel(struct relay_client *c)
{
    c->cancelled = true;
    if (c->dial != NULL) {
        dial_cancel(c->dial);
    }
}
