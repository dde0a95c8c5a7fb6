/* A login by IMAP (RFC 3501). The client's address goes into ID (RFC 2971), under the names that Dovecot reads. */
#include "frontend/source/source_busy.h"
#include "frontend/source/source_steps.h"
#include "proto/base/piece.h"
#include "proto/base/quoted.h"

#define TAG "pb"

struct imap_response {
    struct slice tag;
    struct slice status; /* or the name of an untagged response */
    struct slice code;   /* its first word */
    struct slice text;
    bool tagged;
    bool ok;
    bool capabilities; /* it has brought them */
};

static enum err capabilities_keep(struct source_dialogue *d, struct slice list)
{
    d->offers_tls = source_has_word(list, "STARTTLS");
    d->offers_plain = source_has_word(list, "AUTH=PLAIN");
    d->offers_client = source_has_word(list, "ID");
    buf_reset(&d->capabilities);
    return buf_append_slice(&d->capabilities, list);
}

/* response = ("*" / "+" / tag) SP status SP ["[" resp-text-code "]" SP] text. Capabilities are kept wherever they come.
 */
static enum err imap_response_read(struct source_dialogue *d, struct slice response, struct imap_response *out)
{
    struct imap_response r = {.text = response};
    r.tag = piece_cut(&r.text, ' ');
    r.status = piece_cut(&r.text, ' ');
    r.tagged = slice_eq_str(r.tag, TAG);
    r.ok = slice_ieq_str(r.status, "OK");
    struct slice list = r.text;
    r.capabilities = slice_ieq_str(r.status, "CAPABILITY");
    if (!r.capabilities) {
        list = source_code(&r.text);
        r.code = piece_cut(&list, ' ');
        r.capabilities = slice_ieq_str(r.code, "CAPABILITY");
    }
    if (slice_ieq_str(r.status, "BYE")) {
        return source_fail(d, ERR_UNAVAILABLE, "ended the session", response);
    }
    if (r.capabilities) {
        TRY(capabilities_keep(d, list));
    }
    *out = r;
    return OK;
}

static enum err imap_conclude(struct source_dialogue *d)
{
    TRY(buf_append_str(d->answer, "* CAPABILITY "));
    return source_succeed(d, buf_slice(&d->capabilities));
}

static enum err imap_listed_after(struct source_dialogue *d, struct slice response)
{
    struct imap_response r;
    TRY(imap_response_read(d, response, &r));
    if (!r.tagged) {
        return OK;
    }
    if (d->capabilities.len == 0) {
        return source_fail(d, ERR_HERE(ERR_PROTOCOL), "named no capabilities", response);
    }
    return imap_conclude(d);
}

/* RFC 5530, 3. A server without codes says no more than NO. */
static enum err imap_refusal(const struct imap_response *r)
{
    if (slice_ieq_str(r->status, "NO") && source_busy_of(r->text).kind != SOURCE_THROTTLES &&
        (r->code.n == 0 || slice_iamong(r->code, "AUTHENTICATIONFAILED AUTHORIZATIONFAILED EXPIRED "))) {
        return ERR_AUTH;
    }
    return ERR_UNAVAILABLE;
}

static enum err imap_logged_in(struct source_dialogue *d)
{
    if (d->capabilities.len == 0) {
        return source_send(d, TAG " CAPABILITY", imap_listed_after);
    }
    return imap_conclude(d);
}

/* Exchange can answer a wrong password with OK, and then refuse each command: "User is authenticated but not
 * connected". */
static enum err imap_mailbox_listed(struct source_dialogue *d, struct slice response)
{
    struct imap_response r;
    TRY(imap_response_read(d, response, &r));
    if (!r.tagged) {
        return OK;
    }
    if (!r.ok) {
        const enum err e = source_busy_of(r.text).kind == SOURCE_THROTTLES ? ERR_UNAVAILABLE : ERR_AUTH;
        return source_fail(d, e, "accepted the login, but shows no mailbox", response);
    }
    return imap_logged_in(d);
}

static enum err imap_answered(struct source_dialogue *d, struct slice response)
{
    struct imap_response r;
    TRY(imap_response_read(d, response, &r));
    if (!r.tagged && slice_ieq_str(r.code, "ALERT") && slice_eq_str(r.tag, "*")) {
        TRY(buf_append_slice(d->answer, response));
        return buf_append_str(d->answer, "\r\n");
    }
    if (slice_eq_str(r.tag, "+") && d->login->token.n > 0) { /* XOAUTH2 may tell of a bad token in a challenge */
        return source_send(d, "", imap_answered);
    }
    if (!r.tagged) {
        return OK;
    }
    if (!r.ok) {
        return source_fail(d, imap_refusal(&r), "refused the login", slice_sub(response, sizeof(TAG), response.n));
    }
    if (d->login->proves_mailbox) {
        return source_send(d, TAG " LIST \"\" INBOX", imap_mailbox_listed);
    }
    return imap_logged_in(d);
}

static enum err imap_challenged(struct source_dialogue *d, struct slice response)
{
    struct imap_response r;
    TRY(imap_response_read(d, response, &r));
    if (r.tagged) {
        return source_fail(d, ERR_UNAVAILABLE, "refused AUTHENTICATE", response);
    }
    if (!slice_eq_str(r.tag, "+")) {
        return OK;
    }
    buf_reset(&d->capabilities);
    TRY(source_sasl_write(d, &d->commands));
    return source_send(d, "", imap_answered);
}

static enum err imap_authenticate(struct source_dialogue *d)
{
    if (!source_needs_no_sasl(d) || source_has_word(buf_slice(&d->capabilities), "LOGINDISABLED")) {
        TRY(buf_append_str(&d->commands, TAG " AUTHENTICATE "));
        return source_send(d, source_sasl_name(d), imap_challenged);
    }
    buf_reset(&d->capabilities);
    TRY(buf_append_str(&d->commands, TAG " LOGIN "));
    TRY(quoted_append(&d->commands, slice_str(d->login->user)));
    TRY(buf_append_u8(&d->commands, ' '));
    TRY(quoted_append(&d->commands, d->login->password));
    return source_send(d, "", imap_answered);
}

static enum err imap_identified(struct source_dialogue *d, struct slice response)
{
    struct imap_response r;
    TRY(imap_response_read(d, response, &r));
    if (!r.tagged) {
        return OK;
    }
    return imap_authenticate(d);
}

static enum err imap_tls_answered(struct source_dialogue *d, struct slice response)
{
    struct imap_response r;
    TRY(imap_response_read(d, response, &r));
    if (r.tagged && !r.ok) {
        return source_fail(d, ERR_TLS, "refused STARTTLS", response);
    }
    if (r.tagged) {
        d->next = SOURCE_START_TLS;
    }
    return OK;
}

static enum err imap_begin(struct source_dialogue *d)
{
    bool tls = false;
    struct source_client client;
    TRY(source_wants_tls(d, &tls));
    if (tls) {
        return source_send(d, TAG " STARTTLS", imap_tls_answered);
    }
    if (!source_client_of(d, &client)) {
        return imap_authenticate(d);
    }
    TRY(buf_printf(&d->commands, TAG " ID (\"x-originating-ip\" \"%s\"", client.ip));
    if (client.port != 0) {
        TRY(buf_printf(&d->commands, " \"x-originating-port\" \"%u\"", client.port));
    }
    return source_send(d, ")", imap_identified);
}

static enum err imap_listed(struct source_dialogue *d, struct slice response)
{
    struct imap_response r;
    TRY(imap_response_read(d, response, &r));
    if (!r.tagged) {
        return OK;
    }
    return imap_begin(d);
}

static enum err imap_capabilities_ask(struct source_dialogue *d)
{
    buf_reset(&d->capabilities);
    return source_send(d, TAG " CAPABILITY", imap_listed);
}

/* After PREAUTH the session would be that of an unknown user. */
static enum err imap_greeted(struct source_dialogue *d, struct slice response)
{
    struct imap_response r;
    TRY(imap_response_read(d, response, &r));
    if (!slice_eq_str(r.tag, "*") || !r.ok) {
        return source_fail(d, ERR_HERE(ERR_PROTOCOL), "sent no IMAP greeting", response);
    }
    if (!r.capabilities) {
        return imap_capabilities_ask(d);
    }
    return imap_begin(d);
}

static const Pb__SourceServer *imap_server_of(const Pb__Source *source)
{
    return source->imap;
}

const struct source_protocol source_imap = {
    .name = "IMAP",
    .server = imap_server_of,
    .syntax = RESPONSE_IMAP,
    .greeted = imap_greeted,
    .secured = imap_capabilities_ask,
};
