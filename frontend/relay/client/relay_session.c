#include "frontend/relay/client/relay_session.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "frontend/net/fiber.h"
#include "frontend/net/loop.h"
#include "frontend/net/peer.h"
#include "proto/base/b64.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define QUIT_MS 1000
#define WHY_BYTES_MAX 1024
#define AUTH_BYTES_MAX 12288 /* RFC 4954, 4 */

/* --- failures --- */

enum err relay_session_fail(struct relay_session *s, const char *status, const char *format, ...)
{
    if (s->interrupted) {
        (void)snprintf(s->text, sizeof(s->text), "the server stalled while other mail waited for a connection");
        (void)snprintf(s->status, sizeof(s->status), "4.4.2");
        s->remote = false;
        return ERR_UNAVAILABLE;
    }
    va_list args;
    va_start(args, format);
    (void)vsnprintf(s->text, sizeof(s->text), format, args);
    va_end(args);
    (void)snprintf(s->status, sizeof(s->status), "%s", status);
    s->remote = false;
    return ERR_UNAVAILABLE;
}

enum err relay_session_refused(struct relay_session *s)
{
    if (s->reply.code < 400) {
        s->awaits_command = false;
        return relay_session_fail(s, "4.5.0", "a reply that does not fit the command: %s", s->reply.text);
    }
    enum err e = relay_session_fail(s, s->reply.status, "%s", s->reply.text);
    s->status[0] = '4';
    s->remote = true;
    return e;
}

/* --- commands and replies --- */

static void wait_begin(struct relay_session *s)
{
    s->waits_since_ms = loop_mono_ms(fiber_loop());
}

/* Passes the result of the wait on. */
static enum err wait_end(struct relay_session *s, enum err result)
{
    s->waits_since_ms = 0;
    return result;
}

enum err relay_session_write(struct relay_session *s, struct slice bytes)
{
    s->awaits_command = false;
    if (dial_write(s->dial, bytes) != OK) {
        return relay_session_fail(s, "4.4.2", "cannot write to the server: %s", dial_failure(s->dial));
    }
    return OK;
}

enum err relay_session_flush(struct relay_session *s, const char *what)
{
    wait_begin(s);
    if (wait_end(s, dial_flush(s->dial, s->config->timeout_ms)) != OK) {
        return relay_session_fail(s, "4.4.2", "cannot send %s: %s", what, dial_failure(s->dial));
    }
    return OK;
}

static enum err parse_input(struct relay_session *s, const char *what)
{
    struct slice rest = dial_peek(s->dial);
    size_t before = rest.n;
    if (relay_reply_parse(&s->reply, &rest) != OK) {
        return relay_session_fail(s, "4.5.0", "the reply to %s is not SMTP, or too long", what);
    }
    dial_consume(s->dial, before - rest.n);
    return OK;
}

static enum err await_reply(struct relay_session *s, const char *what, uint64_t timeout_ms)
{
    uint64_t deadline_ms = loop_mono_ms(fiber_loop()) + timeout_ms;
    s->reply = (struct relay_reply){.complete = false};
    s->awaits_command = false;
    TRY(parse_input(s, what));
    while (!s->reply.complete) {
        uint64_t left_ms = u64_minus(deadline_ms, loop_mono_ms(fiber_loop()));
        if (left_ms == 0) {
            return relay_session_fail(s, "4.4.2", "no reply to %s: timed out", what);
        }
        if (dial_read(s->dial, left_ms) != OK) {
            return relay_session_fail(s, "4.4.2", "no reply to %s: %s", what, dial_failure(s->dial));
        }
        TRY(parse_input(s, what));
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

static void note_signal(struct relay_session *s)
{
    static const char cause[] = " (the TLS handshake with this server had failed)";
    s->insists_on_tls = s->handshake_failed && asks_for_tls(&s->reply);
    if (s->insists_on_tls) {
        s->reply.text[sizeof(s->reply.text) - sizeof(cause)] = '\0';
        relay_text_append(s->reply.text, slice_str(cause));
        return;
    }
    enum relay_signal signal = relay_signal_of(&s->reply);
    if (signal > s->signal) {
        s->signal = signal;
        memcpy(s->signal_status, s->reply.status, sizeof(s->signal_status));
        memcpy(s->signal_text, s->reply.text, sizeof(s->signal_text));
    }
}

enum err relay_session_read(struct relay_session *s, const char *what, uint64_t timeout_ms)
{
    wait_begin(s);
    TRY(wait_end(s, await_reply(s, what, timeout_ms)));
    note_signal(s);
    if (s->reply.code == 421) {
        return relay_session_refused(s);
    }
    s->awaits_command = s->reply.code / 100 != 3;
    return OK;
}

static enum err send_line(struct relay_session *s, const char *what, struct slice line)
{
    TRY(relay_session_write(s, line));
    TRY(relay_session_write(s, slice_str("\r\n")));
    TRY(relay_session_flush(s, what));
    return relay_session_read(s, what, s->config->timeout_ms);
}

enum err relay_session_command(struct relay_session *s, const char *verb, const char *argument)
{
    TRY(relay_session_write(s, slice_str(verb)));
    if (argument[0] != '\0') {
        TRY(relay_session_write(s, slice_str(" ")));
    }
    return send_line(s, verb, slice_make(argument, strcspn(argument, "\r\n")));
}

static enum err expect_class(struct relay_session *s, unsigned first_digit)
{
    if (s->reply.code / 100 != first_digit) {
        return relay_session_refused(s);
    }
    return OK;
}

/* --- AUTH (RFC 4954, 4616) --- */

/* The fields with a NUL between them, in base64. */
static enum err encode_secret(const char *const *fields, size_t n, struct buf *out)
{
    SCOPED(buf_wipe) struct buf plain = {.limit_bytes = AUTH_BYTES_MAX};
    for (size_t i = 0; i < n; i++) {
        TRY(buf_append(&plain, fields[i], strlen(fields[i]) + 1));
    }
    return b64_encode(out, slice_sub(buf_slice(&plain), 0, plain.len - 1));
}

static enum err send_secret(struct relay_session *s, const char *const *fields, size_t n)
{
    SCOPED(buf_wipe) struct buf line = {.limit_bytes = AUTH_BYTES_MAX};
    if (encode_secret(fields, n, &line) != OK) {
        return relay_session_fail(s, "4.3.5", "the login for the smarthost is too long");
    }
    return send_line(s, "AUTH", buf_slice(&line));
}

static enum err log_in_at(struct relay_session *s, const struct route_hop *hop)
{
    const char *const fields[] = {"", hop->user, hop->password};
    if (dial_tls_description(s->dial)[0] == '\0') {
        return relay_session_fail(s, "4.7.11", "the password for the smarthost is not sent without TLS");
    }
    if (relay_supports(&s->capabilities, RELAY_AUTH_PLAIN)) {
        TRY(relay_session_write(s, slice_str("AUTH PLAIN ")));
        TRY(send_secret(s, fields, 3));
        return expect_class(s, 2);
    }
    if (!relay_supports(&s->capabilities, RELAY_AUTH_LOGIN)) {
        return relay_session_fail(s, "4.7.4", "the smarthost offers neither AUTH PLAIN nor AUTH LOGIN");
    }
    TRY(relay_session_command(s, "AUTH", "LOGIN"));
    TRY(expect_class(s, 3));
    TRY(send_secret(s, &hop->user, 1));
    TRY(expect_class(s, 3));
    TRY(send_secret(s, &hop->password, 1));
    return expect_class(s, 2);
}

/* --- opening --- */

struct opening {
    const struct route_query *query;
    const struct route_hop *hop;
    enum route_tls tls;
    bool tls_broke;
};

static enum err fail_explained(struct relay_session *s, const char *status, enum err e, const struct buf *why)
{
    struct slice text = buf_slice(why);
    if (text.n == 0) {
        text = slice_str(err_text(e));
    }
    return relay_session_fail(s, status, "%.*s", (int)text.n, (const char *)text.p);
}

static enum err connect_by_config(struct relay_session *s)
{
    SCOPED_BUF(why, WHY_BYTES_MAX);
    enum err e = s->config->connect(s->config->user, &s->dial, &why);
    if (e == OK && s->cancelled) { /* while it had no dial */
        e = ERR_SHUTDOWN;
    }
    if (e != OK) {
        return fail_explained(s, "4.4.1", e, &why);
    }
    s->connected = true;
    return OK;
}

static enum err connect_to_hop(struct relay_session *s, const struct route_hop *hop)
{
    if (!s->cancelled && s->config->connect != NULL) {
        return connect_by_config(s);
    }
    if (s->cancelled || dial_new(&s->dial) != OK) {
        return relay_session_fail(s, "4.3.0", "this server cannot open a connection now");
    }
    s->server = hop->server;
    wait_begin(s);
    if (wait_end(s, dial_connect(s->dial, &hop->address, &hop->source, s->config->connect_timeout_ms)) != OK) {
        return relay_session_fail(s, "4.4.1", "cannot connect to %s: %s", hop->host, dial_failure(s->dial));
    }
    s->connected = true;
    s->reuse = hop->reuse;
    return OK;
}

/* Greeting = "220 " Domain [ SP textstring ] */
static bool greets_as_we_do(const struct relay_session *s)
{
    struct slice words = slice_str(s->reply.text);
    if (!slice_eq_str(piece_take(&words, ' '), "220")) {
        return false;
    }
    const struct slice name = piece_take(&words, ' ');
    return slice_ieq_str(name, s->config->hostname) ||
           (s->config->router != NULL && router_has_mx_host(s->config->router, name));
}

/* A smarthost on this machine may share our name. */
static enum err check_for_loop(struct relay_session *s, const struct opening *o)
{
    bool ends_here = false;
    if (o->hop->smarthost || !greets_as_we_do(s)) {
        return OK;
    }
    if (s->config->router != NULL && router_domain_ends_here(s->config->router, o->query->domain, &ends_here) != OK) {
        return relay_session_fail(s, "4.3.0", "%s leads back to this server, whose domains cannot be read",
                                  o->hop->host);
    }
    s->loops = !ends_here;
    if (s->loops) {
        return relay_session_fail(s, "5.4.6", "%s leads back to this server, which does not have the domain",
                                  o->hop->host);
    }
    return OK;
}

/* A 554 often says that our address is on a list, which may change. Only 521 is final (RFC 7504). */
static enum err await_greeting(struct relay_session *s, const struct opening *o)
{
    TRY(relay_session_read(s, "the new connection", s->config->timeout_ms));
    TRY(check_for_loop(s, o));
    enum err e = expect_class(s, 2);
    s->greeted = e == OK;
    if (s->reply.code == 521 && !o->hop->smarthost) {
        s->status[0] = '5';
    }
    return e;
}

#define LITERAL_BYTES (sizeof("[IPv6:]") + INET6_ADDRSTRLEN)

/* RFC 5321, 4.1.3. */
static void own_address_literal(const struct relay_session *s, char out[LITERAL_BYTES])
{
    const struct sockaddr_storage own = dial_own_address(s->dial);
    char text[INET6_ADDRSTRLEN];
    peer_text(&own, text);
    (void)snprintf(out, LITERAL_BYTES, "[%s%s]", strchr(text, ':') != NULL ? "IPv6:" : "", text);
}

static enum err say_hello(struct relay_session *s, const struct route_hop *hop)
{
    static const char *const verbs[] = {"EHLO", "LHLO"};
    char literal[LITERAL_BYTES];
    const char *name = hop->helo;
    if (name[0] == '\0') {
        own_address_literal(s, literal);
        name = literal;
    }
    TRY(relay_session_command(s, verbs[hop->lmtp], name));
    s->capabilities = s->reply.capabilities;
    if (s->reply.code >= 500 && !hop->lmtp) {
        s->capabilities = (struct relay_capabilities){.extensions = 0};
        TRY(relay_session_command(s, "HELO", name));
    }
    return expect_class(s, 2);
}

/* Mail with REQUIRETLS returns when no server has the TLS that it needs (RFC 8689, 4.2.1). Other mail waits. */
static enum err tls_lacking(struct relay_session *s, const struct opening *o, enum tls_verdict verdict)
{
    const char *status = "4.7.5";
    if ((o->query->flags & QUEUE_FLAG_REQUIRETLS) != 0 && verdict != TLS_VERDICT_NO_HANDSHAKE) {
        status = "5.7.30";
    } else if (verdict == TLS_VERDICT_NOT_OFFERED) {
        status = "4.7.4";
    }
    s->below_policy = o->hop->policy != ROUTE_POLICY_NONE && verdict != TLS_VERDICT_NO_HANDSHAKE;
    return relay_session_fail(s, status, "TLS is required with %s: %s", o->hop->host, tls_verdict_text(verdict));
}

static enum err tls_handshake_by_config(struct relay_session *s, struct opening *o)
{
    SCOPED_BUF(why, WHY_BYTES_MAX);
    enum err e = s->config->start_tls(s->config->user, s->dial, &why);
    o->tls_broke = e != OK;
    if (e != OK) {
        return fail_explained(s, "4.7.5", e, &why);
    }
    return OK;
}

static enum err tls_handshake(struct relay_session *s, struct opening *o)
{
    struct router *router = s->config->router;
    enum tls_verdict verdict;
    s->awaits_command = false;
    if (s->config->start_tls != NULL) {
        return tls_handshake_by_config(s, o);
    }
    wait_begin(s);
    o->tls_broke =
        wait_end(s, dial_start_tls(s->dial, router_tls(router), &o->hop->peer, s->config->timeout_ms, &verdict)) != OK;
    if (!s->cancelled && !s->interrupted) {
        router_count_tls(router, o->query, o->hop, verdict);
    }
    if (o->tls_broke) {
        return tls_lacking(s, o, verdict);
    }
    return OK;
}

/* With TLS 1.3 a server that wants our certificate ends the session only after our half of the handshake. */
static enum err say_hello_again(struct relay_session *s, struct opening *o)
{
    s->reply.complete = false;
    enum err e = say_hello(s, o->hop);
    o->tls_broke = e != OK && !s->reply.complete;
    return e;
}

/* RFC 3207 */
static enum err negotiate_tls(struct relay_session *s, struct opening *o)
{
    bool offered = relay_supports(&s->capabilities, RELAY_STARTTLS);
    if (offered) {
        TRY(relay_session_command(s, "STARTTLS", ""));
    }
    if (offered && s->reply.code == 220) {
        TRY(tls_handshake(s, o));
        return say_hello_again(s, o);
    }
    if (s->config->router != NULL) {
        router_count_tls(s->config->router, o->query, o->hop, TLS_VERDICT_NOT_OFFERED);
    }
    if (o->tls == ROUTE_TLS_MAY) {
        return OK;
    }
    if (offered) {
        return relay_session_refused(s);
    }
    return tls_lacking(s, o, TLS_VERDICT_NOT_OFFERED);
}

static enum err open_once(struct relay_session *s, struct opening *o)
{
    const struct route_hop *hop = o->hop;
    s->greeted = false;
    TRY(connect_to_hop(s, hop));
    if (o->tls == ROUTE_TLS_IMPLICIT) {
        TRY(tls_handshake(s, o));
    }
    TRY(await_greeting(s, o));
    TRY(say_hello(s, hop));
    if (o->tls == ROUTE_TLS_MAY || o->tls == ROUTE_TLS_MUST) {
        TRY(negotiate_tls(s, o));
    }
    if (dial_tls_description(s->dial)[0] == '\0' || hop->peer.check == TLS_CHECK_NONE || hop->peer.testing) {
        s->capabilities.extensions &= ~(uint32_t)RELAY_REQUIRETLS;
    }
    if (hop->user != NULL) {
        return log_in_at(s, hop);
    }
    return OK;
}

enum err relay_session_open(struct relay_session *s, const struct route_query *q, const struct route_hop *hop)
{
    struct opening o = {.query = q, .hop = hop, .tls = hop->tls};
    s->connected = s->below_policy = s->loops = s->interrupted = s->handshake_failed = false;
    s->signal = RELAY_SIGNAL_NONE;
    enum err e = open_once(s, &o);
    if (o.tls_broke && o.tls == ROUTE_TLS_MAY && hop->user == NULL && !s->interrupted) {
        relay_session_close(s);
        s->handshake_failed = true;
        o.tls = ROUTE_TLS_OFF;
        return open_once(s, &o);
    }
    return e;
}

static enum err say_quit(struct dial *d)
{
    TRY(dial_write(d, slice_str("QUIT\r\n")));
    TRY(dial_flush(d, QUIT_MS));
    return dial_read(d, QUIT_MS);
}

void relay_session_close(struct relay_session *s)
{
    if (s->awaits_command) {
        (void)say_quit(s->dial); /* nothing depends on it */
    }
    dial_free(s->dial);
    s->dial = NULL;
    s->awaits_command = false;
    s->transactions = 0;
}

void relay_session_begin_attempt(struct relay_session *s)
{
    s->stage = RELAY_OPENING;
    s->preempted = false;
}

void relay_session_interrupt(struct relay_session *s)
{
    if (s->dial != NULL) {
        s->interrupted = true;
        dial_cancel(s->dial);
    }
}

void relay_session_preempt(struct relay_session *s)
{
    s->preempted = true;
    relay_session_interrupt(s);
}

void relay_session_cancel(struct relay_session *s)
{
    s->cancelled = true;
    if (s->dial != NULL) {
        dial_cancel(s->dial);
    }
}
