#include "frontend/mail/dsn/dsn_text.h"

#include "frontend/mail/brand.h"
#include "frontend/sieve/sieve.h"
#include "proto/base/hex.h"
#include "proto/mail/queue.h"
#include "proto/mail/queue_forward.h"
#include "proto/message/cut.h"
#include "proto/message/field.h"
#include "proto/message/message.h"
#include "proto/message/utf8.h"

#define FOLD_AT_BYTES 64
/* Of one value. With its field's name it fits a line, also when it has no space to fold at. */
#define VALUE_BYTES_MAX 900

/* The gravest comes first, and gives the DSN its subject. */
static const struct action {
    Pb__QueueAction action;
    const char *word, *status, *subject, *sentence;
    bool held; /* the row is for mail that is held */
} actions[] = {
    {PB__QUEUE_ACTION__ACTION_FAILED, "failed", "5.0.0", "Your message could not be delivered",
     "Your message could not be delivered to these recipients.\r\nIt will not be tried again.", false},
    {PB__QUEUE_ACTION__ACTION_DELAYED, "delayed", "4.0.0", "Your message is delayed",
     "Your message has not reached these recipients yet.\r\nIt will be tried again, so you need not send it anew.",
     false},
    {PB__QUEUE_ACTION__ACTION_DELAYED, "delayed", "4.0.0", "Your message is delayed",
     "Your message has not reached these recipients yet.\r\nIt is held, and does not leave until your postmaster "
     "releases it.",
     true},
    {PB__QUEUE_ACTION__ACTION_RELAYED, "relayed", "2.0.0", "Your message was passed on",
     "Your message to these recipients was passed on to another server,\r\nwhich may not confirm its delivery.", false},
    {PB__QUEUE_ACTION__ACTION_DELIVERED, "delivered", "2.0.0", "Your message was delivered",
     "Your message was delivered to these recipients.", false},
};
#define N_ACTIONS (sizeof(actions) / sizeof(actions[0]))

#define OWNER_SUBJECT "A message for you could not be delivered"
#define OWNER_SENTENCE "A message for you could not be delivered to these addresses.\r\nIts sender has not been told."

struct dsn_writer {
    const struct dsn_text *dsn;
    const Pb__QueueMessage *message;
    const struct action *gravest;
    bool global; /* RFC 6533: fields may have UTF-8 */
    char token[33];
    struct buf *out;
};

static bool is_held(const Pb__QueueParcel *parcel)
{
    const Pb__QueueReply *reply = parcel->reply;
    return parcel->action == PB__QUEUE_ACTION__ACTION_DELAYED && reply != NULL && !reply->remote &&
           reply->host[0] == '\0' && strcmp(reply->status, QUEUE_STATUS_HELD) == 0;
}

static const struct action *action_of(const Pb__QueueParcel *parcel)
{
    for (size_t i = 1; i < N_ACTIONS; i++) {
        if (actions[i].action == parcel->action && actions[i].held == is_held(parcel)) {
            return &actions[i];
        }
    }
    return &actions[0];
}

static const Pb__QueueReply *reply_of(const Pb__QueueParcel *parcel)
{
    static const Pb__QueueReply none = PB__QUEUE_REPLY__INIT;
    if (parcel->reply == NULL) {
        return &none;
    }
    return parcel->reply;
}

/* Whether the notice warns of a delay, and its mail is still being tried. */
static bool will_retry(const Pb__QueueWork *notice)
{
    return notice->parcel->action == PB__QUEUE_ACTION__ACTION_DELAYED && notice->expires_ms != 0 &&
           !is_held(notice->parcel);
}

/* A warning that has waited for a relay until its mail expired would contradict the failure beside it. */
static bool is_outdated(const struct dsn_writer *w, const Pb__QueueWork *notice)
{
    return notice->parcel->action == PB__QUEUE_ACTION__ACTION_DELAYED && notice->expires_ms == 0 &&
           w->gravest->action == PB__QUEUE_ACTION__ACTION_FAILED;
}

/* --- text of others --- */

/* Appends a label and what a sender or a server wrote, folded at spaces, and ends the line. A control character cannot
 * begin a line of its own, since it becomes a question mark. */
static enum err put_line(struct buf *out, const char *label, struct slice text, bool utf8)
{
    enum utf8_stop stop;
    text = slice_trim(msg_cut_text(text, VALUE_BYTES_MAX));
    size_t valid = utf8_valid_bytes(text, &stop);
    size_t line_start = out->len;
    TRY(buf_append_str(out, label));
    for (size_t i = 0; i < text.n; i++) {
        uint8_t c = text.p[i];
        if (c < ' ' || c == 0x7f || (c >= 0x80 && (!utf8 || i >= valid))) {
            c = '?';
        }
        if (c == ' ' && text.p[i - 1] != ' ' && out->len - line_start >= FOLD_AT_BYTES) {
            TRY(buf_append_str(out, "\r\n"));
            line_start = out->len;
        }
        TRY(buf_append_u8(out, c));
    }
    return buf_append_str(out, "\r\n");
}

/* A field without a value is left out. */
static enum err put_field(const struct dsn_writer *w, const char *label, struct slice value)
{
    if (value.n == 0) {
        return OK;
    }
    return put_line(w->out, label, value, w->global);
}

static struct slice xtext_decode(const char *xtext, uint8_t value[VALUE_BYTES_MAX])
{
    size_t n = 0;
    struct slice s = slice_str(xtext);
    for (size_t i = 0; i < s.n && n < VALUE_BYTES_MAX; i++) {
        value[n++] = s.p[i];
        if (s.p[i] == '+' && hex_octet(s, i + 1) >= 0) {
            value[n - 1] = (uint8_t)hex_octet(s, i + 1);
            i += 2;
        }
    }
    return slice_make(value, n);
}

/* RFC 3461, 6.3: ENVID and ORCPT are returned decoded. */
static enum err put_xtext_field(const struct dsn_writer *w, const char *label, const char *xtext)
{
    uint8_t value[VALUE_BYTES_MAX];
    return put_field(w, label, xtext_decode(xtext, value));
}

static enum err put_date(const struct dsn_writer *w, const char *label, uint64_t ms)
{
    char date[40];
    msg_date_format((int64_t)(ms / 1000), date);
    return buf_printf(w->out, "%s%s\r\n", label, date);
}

/* --- private targets --- */

/* How a DSN shows a recipient. */
struct shown_rcpt {
    struct slice address;
    bool hides_target; /* `address` is the one that the sender gave, and the recipient is a target behind it. */
    uint8_t memory[VALUE_BYTES_MAX];
};

/* Returns the address that the sender gave for all recipients of a notice, or "". */
static const char *given_address_of(const struct dsn_text *dsn, const Pb__QueueWork *notice)
{
    const Pb__QueueMessage *m = notice->message;
    const bool redirected = (m->flags & QUEUE_FLAG_REDIRECTED) != 0;
    if (slice_ieq_str(slice_str(dsn->to), m->originator) && (redirected || m->named[0] == '\0')) {
        return ""; /* The DSN's reader has chosen the recipients. */
    }
    if (notice->parcel->domain[0] == '\0' && !redirected) {
        return ""; /* A copy for a mailbox has the address of its RCPT command. */
    }
    return queue_message_given_address(m);
}

/* If a message does not record the given address, the targets of its aliases have that address as their ORCPT. */
static bool may_be_alias_target(const Pb__QueueWork *notice)
{
    if (notice->parcel->domain[0] == '\0') {
        return strcmp(reply_of(notice->parcel)->status, QUEUE_STATUS_UNROUTABLE_TARGET) == 0;
    }
    return notice->message->forwarder[0] != '\0';
}

/* Only the owner of a forward or a redirect is told its target. */
static void rcpt_show(const struct dsn_text *dsn, const Pb__QueueWork *notice, const Pb__QueueRcpt *rcpt,
                      struct shown_rcpt *out)
{
    struct slice given = slice_str(given_address_of(dsn, notice));
    if (given.n == 0 && may_be_alias_target(notice)) {
        const struct slice orcpt = xtext_decode(rcpt->orcpt, out->memory);
        given = slice_sub(orcpt, slice_find(orcpt, ';') + 1, orcpt.n);
    }
    out->hides_target = !dsn->for_owner && given.n > 0 && !slice_ieq_str(given, rcpt->address);
    out->address = out->hides_target ? given : slice_str(rcpt->address);
}

/* Sets `out` for a recipient of a notice. Returns false if it would repeat the previous one, as the targets of one
 * alias do. */
static bool rcpt_show_once(const struct dsn_text *dsn, const Pb__QueueWork *notice, size_t i, struct shown_rcpt *out)
{
    struct shown_rcpt previous;
    rcpt_show(dsn, notice, notice->parcel->rcpts[i], out);
    if (i == 0 || !out->hides_target) {
        return true;
    }
    rcpt_show(dsn, notice, notice->parcel->rcpts[i - 1], &previous);
    return !slice_eq(previous.address, out->address);
}

/* Returns a reason that follows from the status code alone. */
static const char *hidden_reason_of(const char *status)
{
    static const struct {
        const char *code; /* The beginning of the status, without its class. */
        const char *text;
    } rows[] = {
        {".1.1", "the address forwards mail to an address that does not exist"},
        {".2.2", "the address forwards mail to a mailbox that is full"},
        {".2.3", "the address forwards mail to a mailbox for which the message is too large"},
        {".3.4", "the address forwards mail to a server for which the message is too large"},
        {".4.", "the address forwards mail to a server that could not be reached"},
        {".7.", "the address forwards mail, and a policy or a security requirement has stopped the message"},
    };
    const struct slice code = slice_sub(slice_str(status), 1, strlen(status));
    if (status[0] == '2') {
        return "";
    }
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        const bool is_prefix = rows[i].code[strlen(rows[i].code) - 1] == '.';
        if (slice_eq_str(code, rows[i].code) || (is_prefix && slice_istarts_with(code, rows[i].code))) {
            return rows[i].text;
        }
    }
    return "the address forwards mail, and the message could not be delivered to a target of that forward";
}

/* Returns whether the target of any of the notice's recipients is hidden. */
static bool notice_hides_target(const struct dsn_text *dsn, const Pb__QueueWork *notice)
{
    struct shown_rcpt shown = {.hides_target = false};
    for (size_t i = 0; i < notice->parcel->n_rcpts && !shown.hides_target; i++) {
        rcpt_show(dsn, notice, notice->parcel->rcpts[i], &shown);
    }
    return shown.hides_target;
}

/* The server's name, its reply, and our own words about its domain could all reveal a hidden target. A local mailbox's
 * reason names no address. */
static Pb__QueueReply reply_show(const struct dsn_text *dsn, const Pb__QueueWork *notice)
{
    Pb__QueueReply shown = *reply_of(notice->parcel);
    if ((notice->message->flags & QUEUE_FLAG_LOCAL) == 0 && notice_hides_target(dsn, notice)) {
        shown.text = (char *)(uintptr_t)(shown.text[0] == '\0' ? "" : hidden_reason_of(shown.status));
        shown.host = (char *)(uintptr_t) "";
        shown.remote = false;
    }
    return shown;
}

/* --- the header --- */

static const char *report_type(const struct dsn_writer *w)
{
    if (w->global) {
        return "global-delivery-status";
    }
    return "delivery-status";
}

static enum err put_header(const struct dsn_writer *w)
{
    const struct dsn_text *dsn = w->dsn;
    struct msg_fields original;
    msg_fields_read(&original, dsn->original);
    struct slice message_id = slice_trim(original.value[MSG_FIELD_MESSAGE_ID]);
    const char *domain = dsn->from_domain != NULL ? dsn->from_domain : dsn->hostname;
    TRY(buf_append_str(w->out, "Return-Path: <>\r\n"));
    TRY(brand_put_from(w->out, dsn->brand, "Mail Delivery System"));
    TRY(buf_printf(w->out, " <MAILER-DAEMON@%s>\r\n", domain));
    TRY(put_field(w, "To: ", slice_str(dsn->to)));
    TRY(put_date(w, "Date: ", dsn->now_ms));
    TRY(buf_printf(w->out, "Subject: %s\r\nMessage-ID: <%s@%s>\r\n",
                   dsn->for_owner ? OWNER_SUBJECT : w->gravest->subject, w->token, dsn->hostname));
    TRY(put_field(w, "In-Reply-To: ", message_id));
    TRY(put_field(w, "References: ", message_id));
    return buf_printf(w->out,
                      "Auto-Submitted: auto-replied\r\nMIME-Version: 1.0\r\n"
                      "Content-Type: multipart/report; report-type=%s;\r\n\tboundary=\"%s\"\r\n"
                      "Content-Transfer-Encoding: 8bit\r\n",
                      report_type(w), w->token);
}

static enum err begin_part(const struct dsn_writer *w, const char *type, const char *subtype, bool eight_bit)
{
    TRY(buf_printf(w->out, "\r\n--%s\r\nContent-Type: %s/%s\r\n", w->token, type, subtype));
    if (eight_bit) {
        TRY(buf_append_str(w->out, "Content-Transfer-Encoding: 8bit\r\n"));
    }
    return buf_append_str(w->out, "\r\n");
}

/* --- the part for people --- */

static enum err tell_notice(const struct dsn_writer *w, const Pb__QueueWork *notice)
{
    for (size_t i = 0; i < notice->parcel->n_rcpts; i++) {
        struct shown_rcpt shown;
        if (rcpt_show_once(w->dsn, notice, i, &shown)) {
            TRY(put_line(w->out, "To:     ", shown.address, true));
        }
    }
    const Pb__QueueReply reply = reply_show(w->dsn, notice);
    TRY(put_field(w, "Server: ", slice_str(reply.host)));
    if (reply.text[0] != '\0') {
        TRY(put_line(w->out, reply.remote ? "Reply:  " : "Reason: ", slice_str(reply.text), true));
    }
    if (will_retry(notice)) {
        TRY(put_date(w, "Until:  ", notice->expires_ms));
    }
    return buf_append_str(w->out, "\r\n");
}

static enum err tell_action(const struct dsn_writer *w, const struct action *action)
{
    size_t before = w->out->len;
    for (size_t i = 0; i < w->dsn->n_notices; i++) {
        if (action_of(w->dsn->notices[i]->parcel) != action || is_outdated(w, w->dsn->notices[i])) {
            continue;
        }
        if (w->out->len == before) {
            TRY(buf_printf(w->out, "%s\r\n\r\n", w->dsn->for_owner ? OWNER_SENTENCE : action->sentence));
        }
        TRY(tell_notice(w, w->dsn->notices[i]));
    }
    return OK;
}

static enum err put_explanation(const struct dsn_writer *w)
{
    TRY(begin_part(w, "text", "plain; charset=utf-8", true));
    for (size_t i = 0; i < N_ACTIONS; i++) {
        TRY(tell_action(w, &actions[i]));
    }
    if (w->dsn->brief) {
        TRY(buf_append_str(w->out, "Your mailbox is full, so the message is not attached.\r\n"));
    } else if (dsn_text_owner_has_copy(w->dsn)) {
        TRY(buf_append_str(w->out,
                           "Your mailbox has received the message. Please check your forward and your rules.\r\n"
                           "Further failures of these addresses are reported at most once a day.\r\n"));
    }
    TRY(put_field(w, "Your postmaster can trace the message by its id: ", slice_str(w->message->id)));
    return brand_put_signature(w->out, w->dsn->brief ? NULL : w->dsn->brand);
}

/* --- the part for programs (RFC 3464, 2) --- */

/* The ORCPT of a redirect's recipient is not the sender's, and may name the redirect's target. */
static enum err put_original_recipient(const struct dsn_writer *w, const Pb__QueueRcpt *rcpt,
                                       const struct shown_rcpt *shown)
{
    if (!shown->hides_target || (rcpt->orcpt[0] != '\0' && (w->message->flags & QUEUE_FLAG_REDIRECTED) == 0)) {
        return put_xtext_field(w, "Original-Recipient: ", rcpt->orcpt);
    }
    return put_field(w, utf8_is_ascii(shown->address) ? "Original-Recipient: rfc822;" : "Original-Recipient: utf-8;",
                     shown->address);
}

static enum err report_recipient(const struct dsn_writer *w, const Pb__QueueWork *notice, size_t i,
                                 const Pb__QueueReply *reply)
{
    const struct action *action = action_of(notice->parcel);
    struct shown_rcpt shown;
    if (!rcpt_show_once(w->dsn, notice, i, &shown)) {
        return OK;
    }
    const struct slice address = shown.address;
    TRY(buf_append_str(w->out, "\r\n"));
    TRY(put_original_recipient(w, notice->parcel->rcpts[i], &shown));
    TRY(put_field(w, utf8_is_ascii(address) ? "Final-Recipient: rfc822; " : "Final-Recipient: utf-8; ", address));
    TRY(put_field(w, "Action: ", slice_str(action->word)));
    TRY(put_field(w, "Status: ", slice_str(reply->status[0] != '\0' ? reply->status : action->status)));
    if (w->dsn->brief) { /* the reply would be repeated for each recipient */
        return OK;
    }
    TRY(put_field(w, "Remote-MTA: dns; ", slice_str(reply->host)));
    /* Mail programs show this part too, so under a brand it does not name the product. */
    const char *own = brand_has_name(w->dsn->brand) ? "Diagnostic-Code: X-Local; " : "Diagnostic-Code: X-Pillarbox; ";
    TRY(put_field(w, reply->remote ? "Diagnostic-Code: smtp; " : own, slice_str(reply->text)));
    if (will_retry(notice)) {
        return put_date(w, "Will-Retry-Until: ", notice->expires_ms);
    }
    return OK;
}

static enum err put_report(const struct dsn_writer *w)
{
    TRY(begin_part(w, "message", report_type(w), w->global));
    TRY(put_xtext_field(w, "Original-Envelope-Id: ", w->message->envid));
    TRY(put_field(w, "Reporting-MTA: dns; ", slice_str(w->dsn->hostname)));
    TRY(put_date(w, "Arrival-Date: ", w->dsn->notices[0]->accepted_ms));
    if (w->message->deliver_by_ms != 0) {
        TRY(put_date(w, "Deliver-By-Date: ", w->message->deliver_by_ms)); /* RFC 2852, 5 */
    }
    TRY(put_field(w, brand_has_name(w->dsn->brand) ? "X-Trace-Id: " : "X-Pillarbox-Id: ", slice_str(w->message->id)));
    for (size_t i = 0; i < w->dsn->n_notices; i++) {
        const Pb__QueueWork *notice = w->dsn->notices[i];
        const Pb__QueueReply reply = reply_show(w->dsn, notice);
        for (size_t k = 0; k < notice->parcel->n_rcpts && !is_outdated(w, notice); k++) {
            TRY(report_recipient(w, notice, k, &reply));
        }
    }
    return OK;
}

/* --- what is returned --- */

/* The header's fields, without one that is cut off. */
static struct slice original_header(const struct dsn_text *dsn)
{
    struct slice rest = dsn->original;
    struct slice name, value, line;
    size_t n = 0;
    while (msg_header_next(&rest, &name, &value, &line) && (rest.n > 0 || dsn->whole)) {
        n = dsn->original.n - rest.n;
    }
    return slice_sub(dsn->original, 0, n);
}

/* Enough to know the message again. */
static enum err put_brief_original(const struct dsn_writer *w)
{
    static const struct {
        enum msg_field field;
        const char *label;
    } shown[] = {{MSG_FIELD_FROM, "From: "},
                 {MSG_FIELD_TO, "To: "},
                 {MSG_FIELD_DATE, "Date: "},
                 {MSG_FIELD_SUBJECT, "Subject: "},
                 {MSG_FIELD_MESSAGE_ID, "Message-ID: "}};
    struct msg_fields original;
    msg_fields_read(&original, w->dsn->original);
    TRY(begin_part(w, w->global ? "message" : "text", w->global ? "global-headers" : "rfc822-headers", w->global));
    for (size_t i = 0; i < sizeof(shown) / sizeof(shown[0]); i++) {
        uint8_t unfolded[VALUE_BYTES_MAX];
        const struct slice value = msg_cut_header(original.value[shown[i].field], sizeof(unfolded));
        size_t n = 0;
        for (size_t k = 0; k < value.n; k++) {
            unfolded[n] = value.p[k] == '\t' ? ' ' : value.p[k];
            n += value.p[k] != '\r' && value.p[k] != '\n';
        }
        TRY(put_field(w, shown[i].label, slice_make(unfolded, n)));
    }
    return OK;
}

/* In a chain of redirects, the fields of the earlier ones name targets that the sender must not learn. */
static enum err put_returned(const struct dsn_writer *w, struct slice returned)
{
    struct slice name, value, line;
    const bool hides = notice_hides_target(w->dsn, w->dsn->notices[0]);
    while (hides && msg_header_next(&returned, &name, &value, &line)) {
        if (!slice_ieq_str(name, SIEVE_REDIRECTED_FIELD)) {
            TRY(buf_append_slice(w->out, line));
        }
    }
    return buf_append_slice(w->out, returned);
}

/* Only a failure returns the content (RFC 3461, 4.3), and none under REQUIRETLS (RFC 8689, 5). Nor is a stranger's
 * content returned, which would leave in our name. */
static enum err put_original(const struct dsn_writer *w)
{
    const uint32_t header_only = QUEUE_FLAG_RET_HEADERS | QUEUE_FLAG_REQUIRETLS | QUEUE_FLAG_DSN_LEAVES;
    struct slice returned = w->dsn->original;
    if (returned.n == 0) {
        return OK;
    }
    if (w->dsn->brief) {
        return put_brief_original(w);
    }
    if (w->dsn->whole && w->gravest->action == PB__QUEUE_ACTION__ACTION_FAILED &&
        (w->message->flags & header_only) == 0) {
        TRY(begin_part(w, "message", w->global ? "global" : "rfc822", !utf8_is_ascii(returned)));
        return put_returned(w, returned);
    }
    returned = original_header(w->dsn);
    if (w->global) {
        TRY(begin_part(w, "message", "global-headers", true));
    } else {
        TRY(begin_part(w, "text", "rfc822-headers", !utf8_is_ascii(returned)));
    }
    return put_returned(w, returned);
}

static bool has_utf8_recipient(const struct dsn_text *dsn, const Pb__QueueWork *notice)
{
    for (size_t i = 0; i < notice->parcel->n_rcpts; i++) {
        struct shown_rcpt shown;
        rcpt_show(dsn, notice, notice->parcel->rcpts[i], &shown);
        if (!utf8_is_ascii(shown.address) || !utf8_is_ascii(slice_str(notice->parcel->rcpts[i]->orcpt))) {
            return true;
        }
    }
    return false;
}

enum err dsn_text_write(const struct dsn_text *dsn, struct buf *out)
{
    struct dsn_writer w = {
        .dsn = dsn, .message = dsn->notices[0]->message, .gravest = &actions[N_ACTIONS - 1], .out = out};
    u128_hex(&dsn->random, w.token);
    w.global = (w.message->flags & QUEUE_FLAG_UTF8) != 0 || !utf8_is_ascii(slice_str(dsn->to));
    for (size_t i = 0; i < dsn->n_notices; i++) {
        const Pb__QueueParcel *parcel = dsn->notices[i]->parcel;
        w.global = w.global || has_utf8_recipient(dsn, dsn->notices[i]);
        if (action_of(parcel) < w.gravest) {
            w.gravest = action_of(parcel);
        }
    }
    TRY(put_header(&w));
    TRY(put_explanation(&w));
    TRY(put_report(&w));
    if (dsn->open) {
        return begin_part(&w, "message", w.global ? "global" : "rfc822", true);
    }
    TRY(put_original(&w));
    return dsn_text_close(dsn, out);
}

enum err dsn_text_close(const struct dsn_text *dsn, struct buf *out)
{
    char token[33];
    u128_hex(&dsn->random, token);
    return buf_printf(out, "\r\n--%s--\r\n", token);
}
