#include "frontend/smtp/syntax/smtp_head.h"

#include "frontend/sieve/calls/generated_call.h"
#include "frontend/verify/dkim/dkim_coverage.h"
#include "proto/base/minmax.h"
#include "proto/mail/proven_domain.h"
#include "proto/message/address.h"
#include "proto/message/message.h"
#include "proto/message/message_id.h"
#include "proto/message/utf8.h"

#define NAME_BYTES_MAX 998 /* RFC 5322, 2.1.1: a line */

_Static_assert(MSG_BARE_ID_BYTES_MAX < SMTP_HEAD_ID_BYTES, "an id that was cut must not get brackets");

void smtp_head_init(struct smtp_head *h)
{
    memset(h, 0, sizeof(*h));
    buf_init(&h->field, SMTP_HEAD_FIELD_BYTES_MAX);
    buf_init(&h->copy, SMTP_HEAD_VALUE_BYTES);
    buf_init(&h->from, SMTP_HEAD_AUTHORS_BYTES_MAX);
    buf_init(&h->senders, SMTP_HEAD_AUTHORS_BYTES_MAX);
    buf_init(&h->bcc, SMTP_HEAD_BCC_BYTES_MAX);
    buf_init(&h->bad_ids, SMTP_HEAD_BAD_IDS_BYTES_MAX);
    buf_init(&h->resent_from, SMTP_HEAD_AUTHORS_BYTES_MAX);
    buf_init(&h->pending, SMTP_HEAD_AUTHORS_BYTES_MAX);
    buf_init(&h->sender_field, 4096);
}

void smtp_head_fini(struct smtp_head *h)
{
    buf_fini(&h->field);
    buf_fini(&h->copy);
    buf_fini(&h->from);
    buf_fini(&h->senders);
    buf_fini(&h->resent_from);
    buf_fini(&h->bcc);
    buf_fini(&h->bad_ids);
    buf_fini(&h->pending);
    buf_fini(&h->sender_field);
}

/* --- who sent it --- */

struct smtp_head_people smtp_head_people_of(const struct smtp_head *h)
{
    return (struct smtp_head_people){buf_slice(&h->from), buf_slice(&h->senders), buf_slice(&h->resent_from)};
}

/* Writes the pending fields, without its Sender: fields if there is a better one. */
static enum err spooled_write(struct smtp_head *h, struct buf *out)
{
    struct slice rest = buf_slice(&h->pending);
    struct slice name;
    struct slice value;
    struct slice line;
    while (h->sender_field.len > 0 && msg_header_next(&rest, &name, &value, &line)) {
        if (!slice_ieq_str(name, "Sender")) {
            TRY(buf_append_slice(out, line));
        }
    }
    TRY(buf_append_slice(out, rest));
    buf_fini(&h->pending);
    return OK;
}

static enum err head_check(struct smtp_head *h, struct buf *out)
{
    if (h->sender == NULL || h->sender_checked) {
        return OK;
    }
    const struct smtp_head_people people = smtp_head_people_of(h);
    TRY(h->sender(h->user, &people, &h->sender_field));
    h->sender_checked = true;
    h->has_8bit = h->has_8bit || !utf8_is_ascii(buf_slice(&h->sender_field));
    return spooled_write(h, out);
}

/* Keeps as much as there is room for. */
static enum err head_copy(struct buf *to, struct slice s)
{
    size_t room = to->limit_bytes - to->len;
    return buf_append_slice(to, slice_sub(s, 0, room));
}

/* --- fields --- */

/* Bytes of a field that stays, or may stay. */
static enum err head_write(struct smtp_head *h, struct slice s, struct buf *out)
{
    if (h->kind == SMTP_HEAD_DROPPED || (h->kind == SMTP_HEAD_SENDER && h->sender_checked && h->sender_field.len > 0)) {
        return OK;
    }
    if (h->sender_checked) {
        return buf_append_slice(out, s);
    }
    bool pending = h->pending.len > 0 || h->kind == SMTP_HEAD_SENDER;
    if (pending && h->pending.len + s.n > h->pending.limit_bytes) { /* decided by the beginning */
        TRY(head_check(h, out));
        return head_write(h, s, out);
    }
    return buf_append_slice(pending ? &h->pending : out, s);
}

static enum err head_put(struct smtp_head *h, struct slice s, struct buf *out)
{
    if (h->kind == SMTP_HEAD_BCC) {
        return head_copy(&h->bcc, slice_sub(s, 0, h->keeps_bcc ? s.n : 0));
    }
    if (h->delivered_to != NULL && h->kind != SMTP_HEAD_DROPPED && !utf8_is_ascii(s)) {
        h->has_8bit = true;
    }
    if (h->kind == SMTP_HEAD_FROM) {
        TRY(head_copy(&h->from, s));
    } else if (h->kind == SMTP_HEAD_SENDER) {
        TRY(head_copy(&h->senders, s));
    } else if (h->kind == SMTP_HEAD_RESENT_FROM) {
        TRY(head_copy(&h->resent_from, s));
    } else if (h->kind == SMTP_HEAD_DELIVERED_TO || h->kind == SMTP_HEAD_TLS_REQUIRED ||
               h->kind == SMTP_HEAD_AUTO_SUBMITTED || h->kind == SMTP_HEAD_CONTENT_TYPE ||
               h->kind == SMTP_HEAD_SUBJECT || h->kind == SMTP_HEAD_SIGNATURE) {
        TRY(head_copy(&h->copy, s));
    }
    return head_write(h, s, out);
}

static enum err field_write(struct smtp_head *h, struct buf *out)
{
    TRY(head_put(h, buf_slice(&h->field), out));
    buf_reset(&h->field);
    return OK;
}

/* --- Message-ID --- */

static void id_begin(struct smtp_head *h)
{
    h->in_id = !h->has_message_id;
    if (h->in_id) {
        h->id_bytes = 0;
    }
    if (h->checks_id && !h->id_signed) {
        h->kind = SMTP_HEAD_MESSAGE_ID;
    } else {
        h->has_message_id = true;
    }
}

static enum err id_keep_field(struct smtp_head *h, struct buf *out)
{
    h->kind = SMTP_HEAD_PLAIN;
    h->has_message_id = true;
    return field_write(h, out);
}

/* The whole field is in `field`. */
static enum err id_settle(struct smtp_head *h, struct buf *out)
{
    const struct slice field = buf_slice(&h->field);
    if ((!h->has_message_id && msg_id_is_valid(field)) || field.n > h->bad_ids.limit_bytes - h->bad_ids.len) {
        return id_keep_field(h, out);
    }
    h->kind = SMTP_HEAD_PLAIN;
    TRY(buf_append_slice(&h->bad_ids, field));
    buf_reset(&h->field);
    return OK;
}

/* An id that only lacks its brackets is kept, so that replies still match the sender's copy. */
static enum err id_end_header(struct smtp_head *h, struct buf *out)
{
    const struct slice id = slice_make(h->id, h->id_bytes);
    if (h->id_signed) {
        h->has_message_id = h->has_message_id || h->bad_ids.len > 0;
        h->has_8bit = h->has_8bit || !utf8_is_ascii(buf_slice(&h->bad_ids));
        return buf_append_slice(out, buf_slice(&h->bad_ids));
    }
    if (h->has_message_id) {
        return OK;
    }
    if (msg_id_lacks_only_brackets(id)) {
        h->has_message_id = true;
        return buf_printf(out, "Message-ID: <%.*s>\r\n", (int)id.n, (const char *)id.p);
    }
    h->id_bytes = 0;
    return buf_append_slice(out, h->add_message_id);
}

/* --- the beginning of a field --- */

static enum smtp_head_kind submitted_kind(struct slice name)
{
    if (slice_ieq_str(name, "From")) {
        return SMTP_HEAD_FROM;
    }
    if (slice_ieq_str(name, "Sender")) {
        return SMTP_HEAD_SENDER;
    }
    if (slice_ieq_str(name, "Resent-From")) {
        return SMTP_HEAD_RESENT_FROM;
    }
    if (slice_ieq_str(name, "Bcc") || slice_ieq_str(name, "Resent-Bcc")) {
        return SMTP_HEAD_BCC;
    }
    return SMTP_HEAD_PLAIN;
}

/* A Delivered-To directly below Return-Path or X-Original-To records a delivery to a mailbox, from which the message
 * has been resent. The field that our forward adds is never in that place, because the next server puts its Received
 * above it. */
static bool records_forward(const struct smtp_head *h, struct slice name)
{
    return slice_ieq_str(name, "Relayed-For") || (slice_ieq_str(name, "Delivered-To") && !h->in_stored_top);
}

/* The name stands in `field`, before its colon. */
static void field_begin(struct smtp_head *h)
{
    struct slice name = slice_trim(buf_slice(&h->field));
    h->has_field = true;
    h->kind = SMTP_HEAD_PLAIN;
    const bool is_from = slice_ieq_str(name, "From");
    h->in_from = is_from && h->first_from_bytes == 0;
    h->has_second_from = h->has_second_from || (is_from && !h->in_from);
    if (slice_ieq_str(name, "Received")) {
        h->received++;
    } else if (slice_ieq_str(name, PROVEN_DOMAIN_FIELD)) {
        h->proven_only = true;
    } else if (slice_ieq_str(name, "Date")) {
        h->has_date = true;
    } else if (slice_ieq_str(name, "Message-ID")) {
        id_begin(h);
    } else if ((h->checks_id || h->delivered_to != NULL) && dkim_is_signature_field(name)) {
        h->kind = SMTP_HEAD_SIGNATURE;
    } else if (h->hostname.n > 0 && slice_ieq_str(name, "Authentication-Results")) {
        h->kind = SMTP_HEAD_AUTHRES;
        memset(&h->authres, 0, sizeof(h->authres));
    } else if (h->delivered_to != NULL && records_forward(h, name)) {
        h->kind = SMTP_HEAD_DELIVERED_TO;
    } else if (h->delivered_to != NULL && slice_ieq_str(name, "TLS-Required")) {
        h->kind = SMTP_HEAD_TLS_REQUIRED;
    } else if (slice_ieq_str(name, "Auto-Submitted")) {
        h->kind = SMTP_HEAD_AUTO_SUBMITTED;
    } else if (h->finds_report && slice_ieq_str(name, "Content-Type")) {
        h->kind = SMTP_HEAD_CONTENT_TYPE;
    } else if (h->finds_report && slice_ieq_str(name, "X-Failed-Recipients")) {
        h->is_report = true;
    } else if (h->sender != NULL) {
        h->kind = submitted_kind(name);
    } else if (h->finds_report && slice_ieq_str(name, "Subject")) {
        h->kind = SMTP_HEAD_SUBJECT;
    }
    h->in_stored_top = slice_ieq_str(name, "Return-Path") || slice_ieq_str(name, "X-Original-To");
}

static enum err authres_settle(struct smtp_head *h, enum msg_authres_verdict v, struct buf *out)
{
    if (v == MSG_AUTHRES_MORE) {
        return OK;
    }
    h->kind = v == MSG_AUTHRES_OURS ? SMTP_HEAD_DROPPED : SMTP_HEAD_PLAIN;
    return field_write(h, out);
}

/* Bytes of an Authentication-Results field whose owner is not known yet; returns in *out_n how many it took. */
static enum err authres_feed(struct smtp_head *h, struct slice s, size_t *out_n, struct buf *out)
{
    enum msg_authres_verdict v = MSG_AUTHRES_MORE;
    size_t n = 0;
    while (n < s.n && v == MSG_AUTHRES_MORE) {
        if (h->field.len == h->field.limit_bytes) {
            v = MSG_AUTHRES_OURS; /* no honest field begins with so many comments: it is dropped, too */
            break;
        }
        TRY(buf_append_u8(&h->field, s.p[n]));
        v = msg_authres_feed(&h->authres, h->hostname, s.p[n++]);
    }
    *out_n = n;
    return authres_settle(h, v, out);
}

/* --- lines --- */

/* blank: the header did not end in its empty line, so that what follows needs one before it. */
static enum err end_header(struct smtp_head *h, bool blank, struct buf *out)
{
    TRY(head_check(h, out));
    h->state = SMTP_HEAD_BODY;
    if (!h->has_date) {
        TRY(buf_append_slice(out, h->add_date));
    }
    TRY(id_end_header(h, out));
    TRY(buf_append_slice(out, buf_slice(&h->sender_field)));
    if (blank && h->add_date.n > 0) {
        return buf_append_str(out, "\r\n");
    }
    return OK;
}

/* Returns whether a subject begins like those of common servers' bounces. */
static bool is_bounce_subject(struct slice subject)
{
    static const char *const starts[] = {"Undeliver", "Returned mail", "Delivery ", "Mail delivery", "Failure notice"};
    for (size_t i = 0; i < sizeof(starts) / sizeof(starts[0]); i++) {
        if (slice_istarts_with(subject, starts[i])) {
            return true;
        }
    }
    return false;
}

static void copy_evaluate(struct smtp_head *h)
{
    struct slice field = buf_slice(&h->copy);
    struct slice value = slice_trim(slice_sub(field, slice_find(field, ':') + 1, field.n));
    if (h->kind == SMTP_HEAD_DELIVERED_TO) {
        h->delivered_to(h->user, value);
    } else if (h->kind == SMTP_HEAD_AUTO_SUBMITTED) {
        h->auto_submitted = h->auto_submitted || generated_is_auto_submitted(field);
    } else if (h->kind == SMTP_HEAD_CONTENT_TYPE) {
        h->is_report = h->is_report || slice_istarts_with(value, "multipart/report");
    } else if (h->kind == SMTP_HEAD_SUBJECT) {
        h->is_report = h->is_report || is_bounce_subject(value);
    } else if (h->kind == SMTP_HEAD_SIGNATURE) { /* A copy that was cut may lack a part of the list. */
        h->id_signed =
            h->id_signed || field.n == h->copy.limit_bytes || dkim_signature_covers(value, slice_str("Message-ID"));
    } else if (slice_ieq_str(value, "No")) {
        h->tls_optional = true;
    }
    buf_reset(&h->copy);
}

/* The field before has ended with its line. */
static enum err field_end(struct smtp_head *h, struct buf *out)
{
    if (h->kind == SMTP_HEAD_AUTHRES) {
        return authres_settle(h, msg_authres_finish(&h->authres, h->hostname), out);
    }
    if (h->kind == SMTP_HEAD_MESSAGE_ID) {
        return id_settle(h, out);
    }
    if (h->copy.len > 0) {
        copy_evaluate(h);
    }
    return OK;
}

/* The first byte of a line. */
static enum err line_start(struct smtp_head *h, uint8_t c, struct buf *out)
{
    if (c == ' ' || c == '\t') {
        h->state = SMTP_HEAD_LINE;
        return OK;
    }
    TRY(field_end(h, out));
    h->kind = SMTP_HEAD_PLAIN;
    if (c == '\r' || c == '\n') {
        return end_header(h, false, out);
    }
    h->in_id = false;
    h->in_from = false;
    h->state = SMTP_HEAD_NAME;
    return OK;
}

/* ftext, or the obsolete white space between the name and its colon (RFC 5322, 4.5). */
static bool name_goes_on(const struct smtp_head *h, uint8_t c)
{
    struct slice name = buf_slice(&h->field);
    bool space = c == ' ' || c == '\t';
    bool after_space = name.n > 0 && name.p[name.n - 1] <= ' ';
    if (space) {
        return name.n > 0;
    }
    return c > ' ' && c < 0x7f && !after_space;
}

/* *out_n is 0 when the byte must be looked at again. */
static enum err name_byte(struct smtp_head *h, uint8_t c, size_t *out_n, struct buf *out)
{
    *out_n = 0;
    if (c == ':') {
        field_begin(h);
        TRY(buf_append_u8(&h->field, c));
        *out_n = 1;
        h->state = SMTP_HEAD_LINE;
        if (h->kind == SMTP_HEAD_AUTHRES || h->kind == SMTP_HEAD_MESSAGE_ID) {
            return OK;
        }
        return field_write(h, out);
    }
    bool full = h->field.len == NAME_BYTES_MAX; /* on submission a padded "From" must not pass unseen */
    if (full && h->sender == NULL) {            /* not looked for */
        h->state = SMTP_HEAD_LINE;
        return field_write(h, out);
    }
    if (full || !name_goes_on(h, c)) { /* no field: the line is the body's first */
        TRY(end_header(h, true, out));
        return field_write(h, out);
    }
    *out_n = 1;
    return buf_append_u8(&h->field, c);
}

/* Takes the letters of a name together, as far as they are there. */
static enum err name_feed(struct smtp_head *h, struct slice rest, size_t *out_n, struct buf *out)
{
    size_t room = size_min(rest.n, NAME_BYTES_MAX - h->field.len);
    size_t n = 0;
    while (n < room && rest.p[n] > ' ' && rest.p[n] < 0x7f && rest.p[n] != ':') {
        n++;
    }
    if (n == 0 || !name_goes_on(h, rest.p[0])) {
        return name_byte(h, rest.p[0], out_n, out);
    }
    *out_n = n;
    return buf_append(&h->field, rest.p, n);
}

/* A file that is submitted as it is may begin with a byte order mark, which is dropped, or with the "From " line of an
 * mbox, which becomes a field. Otherwise its header would count as the body, Bcc included. */
static enum err first_name_byte(struct smtp_head *h, uint8_t c, size_t *out_n, struct buf *out)
{
    static const uint8_t mark[] = {0xef, 0xbb, 0xbf};
    struct slice name = buf_slice(&h->field);
    if (slice_eq_str(name, "From ") && c > ' ' && c != ':') {
        h->has_field = true;
        h->state = SMTP_HEAD_LINE;
        TRY(buf_append_str(out, "X-Mailbox-Line: "));
        return field_write(h, out);
    }
    if ((name.n > 0 ? name.p[0] : c) != mark[0]) {
        return name_byte(h, c, out_n, out);
    }
    if (c != mark[name.n]) {
        TRY(end_header(h, true, out));
        return field_write(h, out);
    }
    *out_n = 1;
    if (name.n + 1 < sizeof(mark)) {
        return buf_append_u8(&h->field, c);
    }
    buf_reset(&h->field);
    h->state = SMTP_HEAD_LINE_START;
    return OK;
}

/* The rest of a line as far as it is there. */
static enum err line_feed(struct smtp_head *h, struct slice rest, size_t *out_n, struct buf *out)
{
    size_t lf = slice_find(rest, '\n');
    size_t n = size_min(lf + 1, rest.n);
    struct slice line = slice_sub(rest, 0, n);
    size_t used = 0;
    if (h->kind == SMTP_HEAD_AUTHRES) {
        TRY(authres_feed(h, line, &used, out));
    } else if (h->kind == SMTP_HEAD_MESSAGE_ID && n > h->field.limit_bytes - h->field.len) {
        TRY(id_keep_field(h, out));
    } else if (h->kind == SMTP_HEAD_MESSAGE_ID) {
        TRY(buf_append_slice(&h->field, line));
        used = n;
    }
    TRY(head_put(h, slice_sub(line, used, n), out));
    h->state = lf < rest.n ? SMTP_HEAD_LINE_START : SMTP_HEAD_LINE;
    *out_n = n;
    return OK;
}

static void keep_id(struct smtp_head *h, struct slice value)
{
    for (size_t i = 0; i < value.n && h->id_bytes < SMTP_HEAD_ID_BYTES; i++) {
        if (value.p[i] > ' ') {
            h->id[h->id_bytes++] = value.p[i];
        }
    }
}

struct slice smtp_head_id(const struct smtp_head *h)
{
    static const char name[] = "Message-ID:";
    if (h->has_message_id || h->id_signed || h->add_message_id.n == 0) {
        return slice_make(h->id, h->id_bytes);
    }
    return slice_trim(slice_sub(h->add_message_id, sizeof(name) - 1, h->add_message_id.n));
}

static void keep_from(struct smtp_head *h, struct slice value)
{
    const size_t n = size_min(value.n, sizeof(h->first_from) - h->first_from_bytes);
    memcpy(h->first_from + h->first_from_bytes, value.p, n);
    h->first_from_bytes = (uint16_t)(h->first_from_bytes + n);
}

static bool is_printable(struct slice text)
{
    enum utf8_stop stop;
    for (size_t i = 0; i < text.n; i++) {
        if (text.p[i] < ' ' || text.p[i] == 0x7f) {
            return false;
        }
    }
    return text.n > 0 && utf8_valid_bytes(text, &stop) == text.n;
}

/* A value that was cut ends at its last ">", since half an address would be another's. */
static struct slice from_value(const struct smtp_head *h)
{
    struct slice value = slice_make(h->first_from, h->first_from_bytes);
    const bool cut = value.n > 0 && value.p[value.n - 1] != '\n';
    while (cut && value.n > 0 && value.p[value.n - 1] != '>') {
        value.n--;
    }
    return value;
}

void smtp_head_from(const struct smtp_head *h, char out[TRACE_FROM_BYTES_MAX + 1])
{
    uint8_t memory[MSG_ADDRESS_TEXTS * TRACE_FROM_BYTES_MAX];
    struct msg_address a;
    struct msg_lex lex = msg_lex_make(from_value(h));
    msg_address_init(&a, memory, TRACE_FROM_BYTES_MAX);
    out[0] = '\0';
    do { /* a name with a comma and without quotes reads as an address without a domain */
        if (!msg_address_next(&lex, &a)) {
            return;
        }
    } while (!a.has_at);
    const struct slice local = msg_text_slice(&a.mailbox);
    const struct slice domain = msg_text_slice(&a.host);
    if (local.n + domain.n < TRACE_FROM_BYTES_MAX && is_printable(local) && is_printable(domain)) {
        memcpy(out, local.p, local.n);
        out[local.n] = '@';
        memcpy(out + local.n + 1, domain.p, domain.n);
        out[local.n + 1 + domain.n] = '\0';
    }
}

bool smtp_head_has_other_authors(const struct smtp_head *h, const char *from)
{
    uint8_t memory[MSG_ADDRESS_TEXTS * TRACE_FROM_BYTES_MAX];
    struct msg_address a;
    struct msg_lex lex = msg_lex_make(from_value(h));
    size_t authors = 0;
    msg_address_init(&a, memory, TRACE_FROM_BYTES_MAX);
    while (msg_address_next(&lex, &a)) {
        authors += a.has_at;
    }
    return authors > (from[0] != '\0' ? 1 : 0) || h->has_second_from || h->first_from_bytes == sizeof(h->first_from);
}

struct slice smtp_head_bcc(const struct smtp_head *h)
{
    struct slice lines = buf_slice(&h->bcc);
    while (lines.n > 0 && lines.p[lines.n - 1] != '\n') {
        lines.n--;
    }
    return lines;
}

enum err smtp_head_feed(struct smtp_head *h, struct slice in, struct buf *out)
{
    size_t at = 0;
    while (at < in.n && h->state != SMTP_HEAD_BODY) {
        size_t n = 0;
        switch (h->state) {
        case SMTP_HEAD_LINE_START:
            TRY(line_start(h, in.p[at], out));
            break;
        case SMTP_HEAD_NAME:
            if (h->sender != NULL && !h->has_field) {
                TRY(first_name_byte(h, in.p[at], &n, out));
            } else {
                TRY(name_feed(h, slice_sub(in, at, in.n), &n, out));
            }
            break;
        case SMTP_HEAD_LINE:
            TRY(line_feed(h, slice_sub(in, at, in.n), &n, out));
            if (h->in_id) {
                keep_id(h, slice_make(in.p + at, n));
            } else if (h->in_from) {
                keep_from(h, slice_make(in.p + at, n));
            }
            break;
        case SMTP_HEAD_BODY:
            break;
        }
        at += n;
    }
    return buf_append_slice(out, slice_sub(in, at, in.n));
}

enum err smtp_head_finish(struct smtp_head *h, struct buf *out)
{
    if (h->state == SMTP_HEAD_BODY) {
        return OK;
    }
    TRY(field_end(h, out));
    TRY(field_write(h, out));
    return end_header(h, false, out);
}
