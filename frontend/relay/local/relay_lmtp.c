#include "frontend/relay/local/relay_lmtp.h"

#include "frontend/backend/delimiters.h"
#include "frontend/backend/recipient_fields.h"
#include "frontend/mail/screen/forgery.h"
#include "frontend/mail/source_envelope.h"
#include "frontend/relay/client/relay_client.h"
#include "frontend/relay/sending/relay_commit.h"
#include "frontend/source/source.h"
#include "frontend/source/source_outage.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "proto/message/utf8.h"

#define REPLY_MS_MAX 30000 /* a switch waits for the attempt; twice this for the reply to the final dot */
#define RETURN_PATH "Return-Path:"
#define SENDER_REFUSALS "5.1.7 5.5.2 5.5.4 "                 /* of the syntax of an address that we have accepted */
#define NAME_REFUSALS "5.0.0 5.1.1 5.1.2 5.1.3 5.5.2 5.5.4 " /* the source does not know such a recipient */

struct lmtp_delivery {
    struct relay_parcel *parcel;
    const Pb__Source *source;
    struct relay_session *session;
    struct source_envelope envelope;
    struct relay_delivery delivery;
    uint32_t return_path_bytes; /* of the stored message's first line */
    bool dot_sent;
};

/* --- the envelope --- */

static enum err measure_return_path(void *user, struct slice start)
{
    struct lmtp_delivery *d = user;
    const size_t line_bytes = slice_find(start, '\n') + 1;
    if (slice_istarts_with(start, RETURN_PATH) && line_bytes < start.n) {
        d->return_path_bytes = (uint32_t)line_bytes;
    }
    return OK;
}

/* The source writes a Return-Path, so ours is left out. With the null path in the sender's place it stays. */
static void set_reverse_path(struct lmtp_delivery *d, bool null)
{
    Pb__QueueMessage *queued = d->parcel->work->message;
    d->envelope.info.reverse_path = queued->reverse_path;
    queued->skip = d->return_path_bytes;
    if (null) {
        d->envelope.info.reverse_path += strlen(d->envelope.info.reverse_path);
        queued->skip = 0;
    }
    d->delivery.message = relay_parcel_message(d->parcel);
    d->delivery.message.info = &d->envelope.info;
    d->delivery.message.rcpts = d->envelope.rcpts;
}

/* Adds X-Original-To with the address that a catch-all has accepted. The old server would not learn it otherwise,
 * because RCPT names only the account. */
static enum err add_original_to(struct lmtp_delivery *d)
{
    struct relay_parcel *p = d->parcel;
    ProtobufCBinaryData *prefix = &d->envelope.info.prefix;
    const char *address;
    TRY(recipient_fields_original_to(p->work->parcel->rcpts[0]->address, "", &p->arena, &address));
    char *fields =
        arena_printf(&p->arena, "%.*sX-Original-To: %s\r\n", (int)prefix->len, (const char *)prefix->data, address);
    TRY_ALLOC(fields);
    *prefix = (ProtobufCBinaryData){.len = strlen(fields), .data = (uint8_t *)fields};
    return OK;
}

/* --- the callbacks of the SMTP client --- */

static enum err lmtp_connect(void *user, struct dial **io_dial, struct buf *why)
{
    const struct lmtp_delivery *d = user;
    return source_connect(d->parcel->relay->config.sources, d->source, d->source->lmtp, io_dial, why);
}

static enum err lmtp_start_tls(void *user, struct dial *dial, struct buf *why)
{
    const struct lmtp_delivery *d = user;
    return source_start_tls(d->parcel->relay->config.sources, d->source, d->source->lmtp, dial, why);
}

static enum err lmtp_read_body(void *user, uint32_t *io_offset, relay_write_fn write, void *to)
{
    const struct lmtp_delivery *d = user;
    return relay_parcel_read_body(d->parcel, io_offset, write, to);
}

static uint64_t lmtp_wall_ms(void *user)
{
    const struct lmtp_delivery *d = user;
    return relay_wall_ms(d->parcel->relay);
}

static bool lmtp_skip_hop(void *user, const struct route_hop *hop)
{
    (void)user;
    (void)hop;
    return false;
}

/* Dovecot 2.3 has no SMTPUTF8. It takes any header, but no such sender. */
static bool lmtp_after_open(void *user, const struct route_hop *hop, bool opened)
{
    struct lmtp_delivery *d = user;
    (void)hop;
    if (opened) {
        source_outage_end(d->source->lmtp);
    } else if (!d->session->cancelled) {
        source_outage_note(d->source->lmtp, NULL);
    }
    if (opened && !relay_supports(&d->session->capabilities, RELAY_SMTPUTF8) &&
        !utf8_is_ascii(mail_address_split_str(d->envelope.info.reverse_path).local)) {
        set_reverse_path(d, true);
    }
    return false;
}

static void lmtp_after_transaction(void *user, const struct route_hop *hop)
{
    (void)user;
    (void)hop;
}

static bool lmtp_await_dot(void *user)
{
    struct lmtp_delivery *d = user;
    struct relay_parcel *p = d->parcel;
    relay_parcel_note_doubt(p); /* first, since nothing may block between the wait and the dot */
    d->dot_sent = relay_commit_await_dot(p, d->session);
    return d->dot_sent;
}

static const struct relay_hooks lmtp_hooks = {.read_body = lmtp_read_body,
                                              .wall_ms = lmtp_wall_ms,
                                              .skip_hop = lmtp_skip_hop,
                                              .after_open = lmtp_after_open,
                                              .after_transaction = lmtp_after_transaction,
                                              .await_dot = lmtp_await_dot};

/* --- the attempt --- */

/* Implicit TLS is part of source_connect. */
static enum route_tls lmtp_tls(const Pb__Source *source)
{
    if (source->lmtp->implicit_tls || source->tls == PB__SOURCE__TLS__OFF) {
        return ROUTE_TLS_OFF;
    }
    if (source->tls == PB__SOURCE__TLS__MAY) {
        return ROUTE_TLS_MAY;
    }
    return ROUTE_TLS_MUST;
}

/* Whether the source has refused MAIL or RCPT with one of these statuses. */
static bool envelope_is_refused(const struct lmtp_delivery *d, const char *statuses)
{
    const struct relay_rcpt_status *status = &d->parcel->statuses.rcpts[0];
    return !d->dot_sent && status->result == RELAY_FAILED && slice_iamong(slice_str(status->reply->status), statuses);
}

/* Only the source's own refusal returns the mail. What our client cannot write for it waits for the switch. */
static void read_result(const struct lmtp_delivery *d)
{
    struct relay_parcel *p = d->parcel;
    struct relay_rcpt_status *status = &p->statuses.rcpts[0];
    p->result.in_doubt = d->session->stage == RELAY_DOT_SENT;
    p->result.passable = d->dot_sent && !p->result.in_doubt;
    if (status->result == RELAY_FAILED && !status->reply->remote) {
        status->result = RELAY_DEFERRED;
        status->reply = relay_status_reply(&p->arena, "4.3.0", status->reply->text, status->reply->host, false);
        p->result.passable = true;
    }
    if (p->statuses.tls != NULL) {
        p->result.tls = p->statuses.tls;
    }
}

static enum err lmtp_attempt(struct lmtp_delivery *d, const char *user, const char *detail)
{
    struct relay_parcel *p = d->parcel;
    const struct relay *r = p->relay;
    const struct route_hop hop = {.host = d->source->lmtp->host,
                                  .helo = r->config.hostname,
                                  .tls = lmtp_tls(d->source),
                                  .smarthost = true,
                                  .lmtp = true};
    const struct route route = {.hops = &hop, .n_hops = 1};
    const struct route_query query = {.originator = "", .domain = ""};
    const struct relay_session_config config = {.hostname = r->config.hostname,
                                                .spool = r->session_config.spool,
                                                .timeout_ms = u64_min(r->config.timeout_ms, REPLY_MS_MAX),
                                                .connect = lmtp_connect,
                                                .start_tls = lmtp_start_tls,
                                                .user = d};
    TRY(source_envelope_init(&d->envelope, p->work->message, user, detail, &p->arena));
    if (p->caught) {
        TRY(add_original_to(d));
    }
    const Pb__QueueMessage *m = p->work->message;
    set_reverse_path(d, forgery_is_aligned(m->unproven_authors, mail_address_domain(m->reverse_path)));
    d->session->config = &config;
    d->delivery.query = &query;
    d->delivery.route = &route;
    (void)relay_client_deliver(d->session, &d->delivery);
    if (d->envelope.info.reverse_path[0] != '\0' && envelope_is_refused(d, SENDER_REFUSALS)) {
        relay_status_clear(&p->statuses);
        set_reverse_path(d, true);
        (void)relay_client_deliver(d->session, &d->delivery);
    }
    d->session->config = NULL;
    d->delivery.query = NULL;
    d->delivery.route = NULL;
    return OK;
}

/* A source may have other delimiters than ours, and then knows the name only without the detail. */
static enum err lmtp_attempts_as(struct lmtp_delivery *d, const char *user, const char *detail)
{
    TRY(lmtp_attempt(d, user, detail));
    if (detail[0] == '\0' || !envelope_is_refused(d, NAME_REFUSALS)) {
        return OK;
    }
    relay_status_clear(&d->parcel->statuses);
    return lmtp_attempt(d, user, "");
}

/* Names have other delimiters than "+" in them, so an address that no sender has written may be another user's there.
 */
static const char *detail_for_source(const struct relay_parcel *p, bool has_login_name)
{
    if (p->detail[0] != DETAIL_USUAL_DELIMITER && (has_login_name || p->detail_by_alias)) {
        return "";
    }
    return p->detail;
}

/* The login name comes first: a source that ignores domains may have the address's local part as another user. */
static enum err lmtp_attempts(struct lmtp_delivery *d, const char *user)
{
    struct relay_parcel *p = d->parcel;
    struct detail_delimiters delimiters = detail_delimiters_usual();
    const bool has_login_name = strcmp(user, p->account_name) != 0;
    const char *detail = detail_for_source(p, has_login_name);
    if (has_login_name) {
        TRY(backend_delimiters(p->relay->config.backend, mail_address_split_str(user).local, &delimiters));
    }
    if (has_login_name && source_envelope_takes_name(user, &delimiters)) {
        TRY(lmtp_attempts_as(d, user, detail));
        if (!envelope_is_refused(d, NAME_REFUSALS)) {
            return OK;
        }
        relay_status_clear(&p->statuses);
    }
    return lmtp_attempts_as(d, p->account_name, detail);
}

enum err relay_lmtp_deliver(struct relay_parcel *p, const Pb__Source *source, const char *user,
                            struct relay_session *session)
{
    struct lmtp_delivery d = {.parcel = p, .source = source, .session = session};
    const struct relay_message stored = relay_parcel_message(p);
    uint32_t offset = 0;
    if (stored.body.n == stored.body_bytes) {
        TRY(measure_return_path(&d, stored.body));
    } else {
        TRY(relay_parcel_read_body(p, &offset, measure_return_path, &d));
    }
    d.delivery = (struct relay_delivery){.hooks = &lmtp_hooks, .user = &d, .statuses = &p->statuses};
    TRY(lmtp_attempts(&d, user));
    read_result(&d);
    return OK;
}
