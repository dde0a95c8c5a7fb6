/* A login by POP3 (RFC 1939, 2449, 2595, 5034). Dovecot offers XCLIENT in its greeting, to a proxy that it trusts. */
#include "frontend/source/source_busy.h"
#include "frontend/source/source_steps.h"
#include "proto/base/piece.h"

static bool pop3_is_ok(struct slice response)
{
    return slice_ieq_str(piece_cut(&response, ' '), "+OK");
}

static struct slice pop3_code_of(struct slice response)
{
    (void)piece_cut(&response, ' ');
    return source_code(&response);
}

/* RFC 3206. A server without codes says no more than -ERR. */
static enum err pop3_refusal(struct slice response)
{
    struct slice code = pop3_code_of(response);
    if (slice_ieq_str(code, "IN-USE")) {
        return ERR_LOCKED;
    }
    if (slice_istarts_with(response, "-ERR") && (code.n == 0 || slice_ieq_str(code, "AUTH")) &&
        source_busy_of(response).kind != SOURCE_THROTTLES) {
        return ERR_AUTH;
    }
    return ERR_UNAVAILABLE;
}

static enum err pop3_answered(struct source_dialogue *d, struct slice response)
{
    if (!pop3_is_ok(response)) {
        return source_fail(d, pop3_refusal(response), "refused the login", response);
    }
    return source_succeed(d, response);
}

static enum err pop3_challenged(struct source_dialogue *d, struct slice response)
{
    if (!slice_eq_str(slice_trim(response), "+")) {
        return source_fail(d, ERR_UNAVAILABLE, "refused AUTH", response);
    }
    TRY(source_sasl_write(d, &d->commands));
    return source_send(d, "", pop3_answered);
}

static enum err pop3_named(struct source_dialogue *d, struct slice response)
{
    if (!pop3_is_ok(response)) {
        return source_fail(d, ERR_UNAVAILABLE, "refused USER", response);
    }
    TRY(buf_append_str(&d->commands, "PASS "));
    TRY(buf_append_slice(&d->commands, d->login->password));
    return source_send(d, "", pop3_answered);
}

/* Also the step after XCLIENT, whose refusal stops nothing. */
static enum err pop3_authenticate(struct source_dialogue *d, struct slice response)
{
    (void)response;
    if (!source_needs_no_sasl(d)) {
        TRY(buf_append_str(&d->commands, "AUTH "));
        return source_send(d, source_sasl_name(d), pop3_challenged);
    }
    TRY(buf_append_str(&d->commands, "USER "));
    return source_send(d, d->login->user, pop3_named);
}

static enum err pop3_tls_answered(struct source_dialogue *d, struct slice response)
{
    if (!pop3_is_ok(response)) {
        return source_fail(d, ERR_TLS, "refused STLS", response);
    }
    d->next = SOURCE_START_TLS;
    return OK;
}

static enum err pop3_begin(struct source_dialogue *d)
{
    bool tls = false;
    struct source_client client;
    TRY(source_wants_tls(d, &tls));
    if (tls) {
        return source_send(d, "STLS", pop3_tls_answered);
    }
    if (source_client_of(d, &client)) {
        return source_xclient_send(d, &client, pop3_authenticate);
    }
    return pop3_authenticate(d, slice_str(""));
}

static enum err pop3_listed(struct source_dialogue *d, struct slice response)
{
    struct slice name = piece_cut(&response, ' ');
    if (slice_eq_str(name, ".")) {
        return pop3_begin(d);
    }
    d->offers_tls |= slice_ieq_str(name, "STLS");
    d->offers_client |= slice_ieq_str(name, "XCLIENT");
    d->offers_plain |= slice_ieq_str(name, "SASL") && source_has_word(response, "PLAIN");
    return OK;
}

static enum err pop3_capa_answered(struct source_dialogue *d, struct slice response)
{
    if (!pop3_is_ok(response)) {
        return pop3_begin(d);
    }
    d->step = pop3_listed;
    return OK;
}

static enum err pop3_capabilities_ask(struct source_dialogue *d)
{
    return source_send(d, "CAPA", pop3_capa_answered);
}

static enum err pop3_greeted(struct source_dialogue *d, struct slice response)
{
    if (!pop3_is_ok(response)) {
        return source_fail(d, ERR_HERE(ERR_PROTOCOL), "sent no POP3 greeting", response);
    }
    d->offers_client = slice_ieq_str(pop3_code_of(response), "XCLIENT");
    return pop3_capabilities_ask(d);
}

static const Pb__SourceServer *pop3_server_of(const Pb__Source *source)
{
    return source->pop3;
}

const struct source_protocol source_pop3 = {
    .name = "POP3",
    .server = pop3_server_of,
    .syntax = RESPONSE_POP3,
    .greeted = pop3_greeted,
    .secured = pop3_capabilities_ask,
};
