/* Sends one message to a milter, from the client's connection to the end of the body, and follows its answers. All of
 * it happens at the end of the data, so a refusal of an early step is the reply to the message, too. */
#include <stdio.h>

#include "frontend/filter/milter_draft.h"
#include "frontend/filter/milter_link.h"
#include "frontend/net/fiber.h"
#include "proto/base/bytes.h"
#include "proto/base/explain.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/message.h"

#define NAME_BYTES_MAX 998
#define NO_FIELD "X-Malformed-Line" /* the name for a line of the header that has none */

struct dialogue {
    struct milter_link link;
    const struct filter_mail *mail;
    struct filter_outcome *out;
    struct buf data; /* of the next packet */
    bool over;       /* the milter has given its verdict */
};

static void dialogue_fini(struct dialogue *d)
{
    buf_fini(&d->data);
}

/* --- asking --- */

static enum err put_string(struct dialogue *d, struct slice text)
{
    TRY(buf_append_slice(&d->data, text));
    return buf_append_u8(&d->data, '\0');
}

/* A macro without a value is left out. */
static enum err put_macro(struct dialogue *d, const char *name, struct slice value)
{
    if (value.n == 0) {
        return OK;
    }
    TRY(put_string(d, slice_str(name)));
    return put_string(d, value);
}

/* Sends the macros that have been put, with the message's id. */
static enum err define(struct dialogue *d, enum milter_step step)
{
    TRY(put_macro(d, "i", slice_str(d->mail->id)));
    TRY(milter_link_define(&d->link, step, buf_slice(&d->data)));
    buf_reset(&d->data);
    return OK;
}

/* Sends the data that has been put. */
static enum err ask(struct dialogue *d, enum milter_step step, struct milter_packet *out)
{
    TRY(milter_link_request(&d->link, step, buf_slice(&d->data), out));
    buf_reset(&d->data);
    return OK;
}

static enum err follow(struct dialogue *d, const struct milter_packet *answer)
{
    if (answer->reply == MILTER_CONTINUE || answer->reply == MILTER_SKIP) {
        return OK;
    }
    d->over = true;
    if (answer->reply == MILTER_REFUSE) {
        milter_packet_refusal(answer, d->out);
    } else if (answer->reply == MILTER_DISCARD) {
        d->out->action = FILTER_DISCARD;
    } else if (answer->reply != MILTER_ACCEPT) {
        return EXPLAIN(d->link.why, ERR_HERE(ERR_PROTOCOL), "the milter sent an unexpected packet");
    }
    return OK;
}

static enum err send_step(struct dialogue *d, enum milter_step step)
{
    struct milter_packet answer;
    TRY(ask(d, step, &answer));
    return follow(d, &answer);
}

/* --- the envelope --- */

/* A client without a name is called by its address in brackets. */
static enum err send_connection(struct dialogue *d)
{
    const struct filter_mail *m = d->mail;
    struct slice name = slice_str(d->link.call->client_name);
    char literal[64];
    char port[sizeof("65535")];
    uint8_t family_and_port[3] = {strchr(m->ip, ':') != NULL ? '6' : '4'};
    (void)snprintf(literal, sizeof(literal), "[%s]", m->ip);
    (void)snprintf(port, sizeof(port), "%u", m->port);
    put_be16(family_and_port + 1, m->port);
    TRY(put_macro(d, "j", slice_str(m->hostname)));
    TRY(put_macro(d, "{daemon_name}", slice_str(m->hostname)));
    TRY(put_macro(d, "v", slice_str("Pillarbox")));
    TRY(put_macro(d, "_", slice_str(literal)));
    TRY(put_macro(d, "{client_name}", name.n > 0 ? name : slice_str("unknown")));
    TRY(put_macro(d, "{client_addr}", slice_str(m->ip)));
    TRY(put_macro(d, "{client_port}", slice_str(port)));
    TRY(define(d, MILTER_STEP_CONNECT));
    TRY(put_string(d, name.n > 0 ? name : slice_str(literal)));
    TRY(buf_append(&d->data, family_and_port, sizeof(family_and_port)));
    TRY(put_string(d, slice_str(m->ip)));
    return send_step(d, MILTER_STEP_CONNECT);
}

static enum err send_helo(struct dialogue *d)
{
    struct slice tls = slice_str(d->mail->tls);
    TRY(put_macro(d, "{tls_version}", piece_cut(&tls, ' ')));
    TRY(put_macro(d, "{cipher}", tls));
    TRY(define(d, MILTER_STEP_HELO));
    TRY(put_string(d, slice_str(d->mail->helo)));
    return send_step(d, MILTER_STEP_HELO);
}

static enum err put_path(struct dialogue *d, const char *address)
{
    TRY(buf_printf(&d->data, "<%s>", address));
    return buf_append_u8(&d->data, '\0');
}

static enum err send_sender(struct dialogue *d)
{
    TRY(put_macro(d, "{mail_addr}", slice_str(d->mail->sender)));
    TRY(put_macro(d, "{auth_authen}", slice_str(d->mail->user)));
    TRY(put_macro(d, "{auth_type}", slice_str(d->mail->mechanism)));
    TRY(define(d, MILTER_STEP_MAIL));
    TRY(put_path(d, d->mail->sender));
    return send_step(d, MILTER_STEP_MAIL);
}

static enum err query_recipient(struct dialogue *d, const char *address, struct milter_packet *out)
{
    TRY(put_macro(d, "{rcpt_addr}", slice_str(address)));
    TRY(define(d, MILTER_STEP_RCPT));
    TRY(put_path(d, address));
    return ask(d, MILTER_STEP_RCPT, out);
}

/* The client has heard 250 for each recipient, and gets one reply for all. A user reads that reply, so a submission is
 * refused. Another server would return the message for all recipients, so it is quarantined for this one. */
static void stop_recipient(struct dialogue *d, uint32_t index, const struct milter_packet *refusal)
{
    const char *address = d->mail->recipients[index];
    if (d->mail->user == NULL) {
        d->mail->quarantined[index] = true;
    } else if (d->out->action != FILTER_REJECT) {
        milter_packet_refusal(refusal, d->out);
        milter_text_append(d->out->text, slice_str(": "));
        milter_text_append(d->out->text, slice_str(address));
        d->out->for_recipient = true;
        d->over = true;
    }
    milter_text_append(d->out->note, slice_str(d->out->note[0] == '\0' ? "refused: " : "; refused: "));
    milter_text_append(d->out->note, slice_str(address));
}

/* If one recipient is deferred, or all are refused, that is the reply to the message. */
static enum err send_recipients(struct dialogue *d)
{
    uint32_t refused = 0;
    for (uint32_t i = 0; i < d->mail->n_recipients && !d->over; i++) {
        struct milter_packet answer;
        TRY(query_recipient(d, d->mail->recipients[i], &answer));
        const bool permanent = answer.reply == MILTER_REFUSE && slice_istarts_with(answer.text, "5");
        if (permanent && (++refused < d->mail->n_recipients || d->mail->user != NULL)) {
            stop_recipient(d, i, &answer);
        } else {
            TRY(follow(d, &answer));
        }
    }
    return OK;
}

static enum err send_data(struct dialogue *d)
{
    return send_step(d, MILTER_STEP_DATA);
}

/* --- the content --- */

/* Lines of a value end in LF. A NUL or a longer value would make the milter hang up, and so let a sender choose that
 * its message is not checked. */
static enum err put_value(struct dialogue *d, struct slice value)
{
    if (!milter_link_wants_space(&d->link) && slice_istarts_with(value, " ")) {
        value = slice_sub(value, 1, value.n);
    }
    for (size_t i = 0; i < value.n && d->data.len + 1 < MILTER_DATA_BYTES_MAX; i++) {
        if (!slice_eq_str(slice_sub(value, i, i + 2), "\r\n")) {
            TRY(buf_append_u8(&d->data, value.p[i] == '\0' ? ' ' : value.p[i]));
        }
    }
    return buf_append_u8(&d->data, '\0');
}

static enum err send_fields(struct dialogue *d)
{
    struct slice rest = buf_slice(&d->mail->content->header);
    struct slice name;
    struct slice value;
    struct slice field;
    while (!d->over && milter_link_wants(&d->link, MILTER_STEP_FIELD) &&
           msg_header_next(&rest, &name, &value, &field)) {
        TRY(put_string(d, name.n > 0 ? slice_sub(name, 0, NAME_BYTES_MAX) : slice_str(NO_FIELD)));
        TRY(put_value(d, value));
        TRY(send_step(d, MILTER_STEP_FIELD));
        fiber_yield(); /* a milter need not answer */
    }
    return OK;
}

static enum err send_header_end(struct dialogue *d)
{
    return send_step(d, MILTER_STEP_HEADER_END);
}

static enum err send_body(struct dialogue *d)
{
    const struct spool *body = &d->mail->content->body;
    struct milter_packet answer = {.reply = MILTER_CONTINUE};
    struct slice piece = slice_str("");
    SCOPED_BUF(scratch, MILTER_DATA_BYTES_MAX);
    if (!milter_link_wants(&d->link, MILTER_STEP_BODY)) {
        return OK;
    }
    for (uint64_t at = 0; at < spool_bytes(body) && answer.reply == MILTER_CONTINUE; at += piece.n) {
        TRY(spool_read(body, at, &scratch, &piece));
        TRY(milter_link_request(&d->link, MILTER_STEP_BODY, piece, &answer));
        fiber_yield();
    }
    return follow(d, &answer);
}

/* A milter should repeat the path as it was given. If it names no recipient, it may mean any of them. */
static void delete_recipient(struct dialogue *d, struct slice path)
{
    const struct milter_packet refusal = {.reply = MILTER_REFUSE,
                                          .text = slice_str("550 5.7.1 a filter has refused the recipient")};
    bool found = false;
    if (slice_istarts_with(path, "<")) {
        path = slice_sub(path, 1, path.n - 1);
    }
    for (uint32_t i = 0; i < d->mail->n_recipients; i++) {
        found = found || slice_ieq_str(path, d->mail->recipients[i]);
    }
    for (uint32_t i = 0; i < d->mail->n_recipients; i++) {
        if (!found || slice_ieq_str(path, d->mail->recipients[i])) {
            stop_recipient(d, i, &refusal);
        }
    }
}

static void quarantine_message(struct dialogue *d, struct slice reason)
{
    if (d->out->action < FILTER_JUNK) {
        d->out->action = FILTER_JUNK;
        filter_text_set(d->out->note, reason);
    }
    for (uint32_t i = 0; i < d->mail->n_recipients; i++) {
        d->mail->quarantined[i] = true;
    }
}

/* Leaves the first packet that asks for no change. */
static enum err take_changes(struct dialogue *d, struct milter_draft *draft, struct milter_packet *io_packet)
{
    while (io_packet->reply >= MILTER_QUARANTINE) {
        if (io_packet->reply == MILTER_QUARANTINE) {
            quarantine_message(d, io_packet->text);
        } else if (io_packet->reply == MILTER_RCPT_DELETE) {
            delete_recipient(d, io_packet->text);
            fiber_yield();
        } else {
            milter_draft_change(draft, io_packet);
            fiber_yield(); /* a change may walk the whole header */
        }
        TRY(milter_link_read(&d->link, io_packet));
    }
    return OK;
}

static enum err send_end(struct dialogue *d)
{
    struct milter_packet answer;
    SCOPED(milter_draft_fini) struct milter_draft draft = {0};
    milter_draft_init(&draft, d->mail->content);
    TRY(define(d, MILTER_STEP_END));
    TRY(ask(d, MILTER_STEP_END, &answer));
    TRY(take_changes(d, &draft, &answer));
    TRY(follow(d, &answer));
    /* A sender can make changes fail, by fields that the milter removes. That must not lift a quarantine. */
    if (d->out->action > FILTER_JUNK || (d->out->action == FILTER_JUNK && draft.failure != OK)) {
        return OK;
    }
    if (draft.failure != OK) {
        d->out->action = FILTER_DEFER;
    }
    return milter_draft_commit(&draft, d->link.why);
}

enum err milter_scan(const struct filter_call *call, struct filter_outcome *out, struct buf *why)
{
    static enum err (*const stages[])(struct dialogue *) = {
        send_connection, send_helo,       send_sender, send_recipients, send_data,
        send_fields,     send_header_end, send_body,   send_end,
    };
    SCOPED(dialogue_fini) struct dialogue d = {.link = {.call = call, .why = why}, .mail = call->mail, .out = out};
    buf_init(&d.data, MILTER_DATA_BYTES_MAX);
    TRY(milter_link_negotiate(&d.link));
    for (size_t i = 0; i < sizeof(stages) / sizeof(stages[0]) && !d.over; i++) {
        TRY(stages[i](&d));
    }
    milter_link_quit(&d.link);
    return OK;
}
