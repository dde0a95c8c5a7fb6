/* A login by ManageSieve (RFC 5804). Dovecot offers XCLIENT to a proxy that it trusts. */
#include "frontend/source/source_steps.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define QUOTED_BYTES_MAX 1024

/* Other responses begin with a string. */
static bool sieve_is_status(struct slice response)
{
    return slice_iamong(piece_cut(&response, ' '), "OK NO BYE ");
}

static bool sieve_is_ok(struct slice response)
{
    return slice_ieq_str(piece_cut(&response, ' '), "OK");
}

/* A wrong password has no code (RFC 5804, 1.3). */
static enum err sieve_refusal(struct slice response)
{
    if (slice_ieq_str(piece_cut(&response, ' '), "NO") && !slice_istarts_with(response, "(")) {
        return ERR_AUTH;
    }
    return ERR_UNAVAILABLE;
}

static enum err sieve_answered(struct source_dialogue *d, struct slice response)
{
    if (!sieve_is_status(response)) {
        return OK;
    }
    if (!sieve_is_ok(response)) {
        return source_fail(d, sieve_refusal(response), "refused the login", response);
    }
    return source_succeed(d, response);
}

/* Also the step after XCLIENT, whose refusal stops nothing. */
static enum err sieve_authenticate(struct source_dialogue *d, struct slice response)
{
    SCOPED(buf_wipe) struct buf plain;
    buf_init(&plain, d->commands.limit_bytes);
    if (!sieve_is_status(response)) {
        return OK;
    }
    TRY(source_sasl_write(d, &plain));
    TRY(buf_printf(&d->commands, "AUTHENTICATE \"%s\" ", source_sasl_name(d)));
    if (plain.len > QUOTED_BYTES_MAX) {
        TRY(buf_printf(&d->commands, "{%zu+}\r\n", plain.len));
        TRY(buf_append_slice(&d->commands, buf_slice(&plain)));
        return source_send(d, "", sieve_answered);
    }
    TRY(buf_append_u8(&d->commands, '"'));
    TRY(buf_append_slice(&d->commands, buf_slice(&plain)));
    return source_send(d, "\"", sieve_answered);
}

static enum err sieve_tls_answered(struct source_dialogue *d, struct slice response)
{
    if (!sieve_is_ok(response)) {
        return source_fail(d, ERR_TLS, "refused STARTTLS", response);
    }
    d->next = SOURCE_START_TLS;
    return OK;
}

static enum err sieve_greeted(struct source_dialogue *d, struct slice response)
{
    bool tls = false;
    struct source_client client;
    if (slice_istarts_with(response, "\"") || slice_istarts_with(response, "{")) {
        d->offers_tls |= slice_ieq_str(response, "\"STARTTLS\"");
        d->offers_client |= slice_ieq_str(response, "\"XCLIENT\"");
        return OK;
    }
    if (!sieve_is_ok(response)) {
        return source_fail(d, ERR_HERE(ERR_PROTOCOL), "sent no ManageSieve greeting", response);
    }
    TRY(source_wants_tls(d, &tls));
    if (tls) {
        return source_send(d, "STARTTLS", sieve_tls_answered);
    }
    if (source_client_of(d, &client)) {
        return source_xclient_send(d, &client, sieve_authenticate);
    }
    return sieve_authenticate(d, response);
}

/* The server repeats its greeting (RFC 5804, 2.2). */
static enum err sieve_secured(struct source_dialogue *d)
{
    d->step = sieve_greeted;
    return OK;
}

static const Pb__SourceServer *sieve_server_of(const Pb__Source *source)
{
    return source->managesieve;
}

const struct source_protocol source_managesieve = {
    .name = "ManageSieve",
    .server = sieve_server_of,
    .syntax = RESPONSE_MANAGESIEVE,
    .greeted = sieve_greeted,
    .secured = sieve_secured,
};
