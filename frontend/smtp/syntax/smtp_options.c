#include "frontend/smtp/syntax/smtp_options.h"

#include "frontend/smtp/syntax/smtp_path.h"
#include "proto/base/calendar.h"
#include "proto/base/hex.h"
#include "proto/mail/queue.h"
#include "proto/message/utf8.h"

static const struct smtp_status good = {250, "2.0.0", "ok"};

/* --- values --- */

/* 1*9DIGIT, with or without a sign */
static bool parse_number(struct slice text, int64_t *out)
{
    bool negative = slice_istarts_with(text, "-");
    uint64_t n = 0;
    if (negative || slice_istarts_with(text, "+")) {
        text = slice_sub(text, 1, text.n);
    }
    if (text.n > 9 || slice_u64(text, &n) != OK) {
        return false;
    }
    *out = negative ? -(int64_t)n : (int64_t)n;
    return true;
}

/* xtext = *(xchar / "+" 2HEXDIG) (RFC 3461, 4). It ends up in header fields, so it may not encode a control code. */
static bool is_xtext(struct slice text, bool utf8)
{
    enum utf8_stop stop;
    for (size_t i = 0; i < text.n; i++) {
        int c = text.p[i];
        if (c == '=') {
            return false;
        }
        if (c == '+') {
            c = hex_octet(text, i + 1);
            i += 2;
        }
        if (c < ' ' || c == 0x7f || (c > 0x7f && !utf8)) {
            return false;
        }
    }
    return text.n > 0 && utf8_valid_bytes(text, &stop) == text.n;
}

/* Copies valid xtext. Its hexadecimal digits get the upper case that the next server may insist on. */
static void xtext_copy(struct slice text, char *out)
{
    for (size_t i = 0; i < text.n; i++) {
        const bool is_digit = (i >= 1 && text.p[i - 1] == '+') || (i >= 2 && text.p[i - 2] == '+');
        out[i] = (char)text.p[i];
        if (is_digit && text.p[i] >= 'a') {
            out[i] = (char)(text.p[i] - 'a' + 'A');
        }
    }
}

/* --- parameters --- */

struct parsing {
    const struct smtp_offer *offer;
    struct smtp_mail_options *mail;
    struct smtp_rcpt_options *rcpt;
};

/* RFC 1870 */
static bool take_size(struct parsing *p, struct slice value)
{
    return slice_u64(value, &p->mail->size) == OK;
}

/* RFC 6152, RFC 3030. For the next server, what counts is what the content has. */
static bool take_body(struct parsing *p, struct slice value)
{
    p->mail->binary = slice_ieq_str(value, "BINARYMIME");
    if (p->mail->binary) {
        return (p->offer->what & SMTP_OFFER_BINARY) != 0;
    }
    return slice_ieq_str(value, "7BIT") || slice_ieq_str(value, "8BITMIME");
}

/* RFC 6531 */
static bool take_utf8(struct parsing *p, struct slice value)
{
    p->mail->utf8 = true;
    return value.n == 0;
}

/* RFC 4954, 5: who submitted the message to the client. Storage does not keep it. */
static bool take_auth(struct parsing *p, struct slice value)
{
    (void)p;
    (void)value;
    return true;
}

/* RFC 3461, 4.3 */
static bool take_ret(struct parsing *p, struct slice value)
{
    bool full = slice_ieq_str(value, "FULL");
    p->mail->flags |= full ? QUEUE_FLAG_RET_FULL : QUEUE_FLAG_RET_HEADERS;
    return full || slice_ieq_str(value, "HDRS");
}

/* A server passes on what its own client has said, and would bounce the mail if that were refused. */
static bool may_ignore(const struct parsing *p)
{
    return (p->offer->what & SMTP_OFFER_LENIENT) != 0;
}

/* RFC 3461, 4.4 */
static bool take_envid(struct parsing *p, struct slice value)
{
    if (value.n > SMTP_ENVID_BYTES_MAX || !is_xtext(value, false)) {
        return may_ignore(p);
    }
    xtext_copy(value, p->mail->envid);
    return true;
}

/* RFC 4865. A time in the past means now. */
static bool take_release_delay(struct parsing *p, int64_t delay_ms)
{
    if (p->mail->release_ms != 0 || delay_ms > SMTP_RELEASE_DELAY_S_MAX * INT64_C(1000)) {
        return false;
    }
    p->mail->release_ms = p->offer->now_ms;
    if (delay_ms > 0) {
        p->mail->release_ms += (uint64_t)delay_ms;
    }
    return true;
}

static bool take_holdfor(struct parsing *p, struct slice value)
{
    int64_t s = 0;
    return parse_number(value, &s) && s >= 0 && take_release_delay(p, 1000 * s);
}

static bool take_holduntil(struct parsing *p, struct slice value)
{
    int64_t s = 0;
    return calendar_parse_rfc3339(value, &s) && take_release_delay(p, 1000 * s - (int64_t)p->offer->now_ms);
}

/* by-value = by-time ";" ("N" / "R") ["T"] (RFC 2852, 4) */
static bool take_by(struct parsing *p, struct slice value)
{
    size_t end = slice_find(value, ';');
    struct slice mode = slice_sub(value, end + 1, value.n);
    int64_t s = 0;
    if (!parse_number(slice_sub(value, 0, end), &s)) {
        return false;
    }
    p->mail->by_ms = (uint64_t)((int64_t)p->offer->now_ms + 1000 * s);
    if (slice_ieq_str(slice_sub(mode, 1, mode.n), "T")) {
        p->mail->flags |= QUEUE_FLAG_BY_TRACE;
        mode.n = 1;
    }
    if (slice_ieq_str(mode, "R")) {
        p->mail->flags |= QUEUE_FLAG_BY_RETURN;
        return s > 0;
    }
    return slice_ieq_str(mode, "N");
}

/* RFC 6710 */
static bool take_priority(struct parsing *p, struct slice value)
{
    int64_t n = 0;
    if (!parse_number(value, &n) || n < -9 || n > 9) {
        return false;
    }
    p->mail->priority = (int32_t)n;
    return true;
}

/* RFC 8689 */
static bool take_requiretls(struct parsing *p, struct slice value)
{
    p->mail->flags |= QUEUE_FLAG_REQUIRETLS;
    return value.n == 0;
}

/* "NEVER" / 1#("SUCCESS" / "FAILURE" / "DELAY") (RFC 3461, 4.1) */
static bool take_notify(struct parsing *p, struct slice value)
{
    if (slice_ieq_str(value, "NEVER")) {
        p->rcpt->notify = QUEUE_NOTIFY_NEVER;
        return true;
    }
    for (size_t at = 0; at <= value.n;) {
        struct slice word = slice_sub(value, at, value.n);
        word.n = slice_find(word, ',');
        if (slice_ieq_str(word, "SUCCESS")) {
            p->rcpt->notify |= QUEUE_NOTIFY_SUCCESS;
        } else if (slice_ieq_str(word, "FAILURE")) {
            p->rcpt->notify |= QUEUE_NOTIFY_FAILURE;
        } else if (slice_ieq_str(word, "DELAY")) {
            p->rcpt->notify |= QUEUE_NOTIFY_DELAY;
        } else if (word.n > 0) {
            return false;
        }
        at += word.n + 1;
    }
    return p->rcpt->notify != 0;
}

/* addr-type ";" xtext (RFC 3461, 4.2; RFC 6533, 3) */
static bool take_orcpt(struct parsing *p, struct slice value)
{
    size_t end = slice_find(value, ';');
    if (value.n > SMTP_ORCPT_BYTES_MAX || !smtp_keyword_valid(slice_sub(value, 0, end)) ||
        !is_xtext(slice_sub(value, end + 1, value.n), (p->offer->what & SMTP_OFFER_UTF8) != 0)) {
        return may_ignore(p);
    }
    xtext_copy(value, p->rcpt->orcpt_text);
    p->rcpt->orcpt = p->rcpt->given_orcpt = slice_make(p->rcpt->orcpt_text, value.n);
    return true;
}

struct parameter {
    const char *keyword;
    unsigned needs; /* SMTP_OFFER_* */
    bool (*take)(struct parsing *p, struct slice value);
    const char *refusal;
};

static const struct parameter mail_parameters[] = {
    {"SIZE", SMTP_OFFER_ESMTP, take_size, "syntax: SIZE=bytes"},
    {"BODY", SMTP_OFFER_ESMTP, take_body, "syntax: BODY=7BIT or BODY=8BITMIME"},
    {"SMTPUTF8", SMTP_OFFER_ESMTP, take_utf8, "SMTPUTF8 has no value"},
    {"AUTH", SMTP_OFFER_AUTH, take_auth, "syntax: AUTH=address"},
    {"RET", SMTP_OFFER_DSN, take_ret, "syntax: RET=FULL or RET=HDRS"},
    {"ENVID", SMTP_OFFER_DSN, take_envid, "syntax: ENVID=xtext, up to 100 printable characters"},
    {"HOLDFOR", SMTP_OFFER_SCHEDULE, take_holdfor, "syntax: HOLDFOR=seconds, up to 30 days, without HOLDUNTIL"},
    {"HOLDUNTIL", SMTP_OFFER_SCHEDULE, take_holduntil,
     "syntax: HOLDUNTIL=YYYY-MM-DDThh:mm:ssZ, within 30 days, without HOLDFOR"},
    {"BY", SMTP_OFFER_SCHEDULE, take_by, "syntax: BY=seconds;N or, with more than 0 seconds, BY=seconds;R"},
    {"MT-PRIORITY", SMTP_OFFER_SCHEDULE, take_priority, "syntax: MT-PRIORITY=number from -9 to 9"},
    {"REQUIRETLS", SMTP_OFFER_REQUIRETLS, take_requiretls, "REQUIRETLS has no value"},
    {NULL, 0, NULL, NULL},
};

static const struct parameter rcpt_parameters[] = {
    {"NOTIFY", SMTP_OFFER_DSN, take_notify, "syntax: NOTIFY=NEVER, or any of SUCCESS,FAILURE,DELAY"},
    {"ORCPT", SMTP_OFFER_DSN, take_orcpt, "syntax: ORCPT=type;xtext, up to 500 printable characters"},
    {NULL, 0, NULL, NULL},
};

static const struct parameter *parameter_find(const struct parameter *table, struct slice keyword, unsigned offered)
{
    for (const struct parameter *p = table; p->keyword != NULL; p++) {
        if (slice_ieq_str(keyword, p->keyword) && (p->needs & ~offered) == 0) {
            return p;
        }
    }
    return NULL;
}

static struct smtp_status parse_parameters(struct parsing *p, const struct parameter *table, struct slice rest)
{
    unsigned seen = 0;
    for (;;) {
        struct slice keyword;
        struct slice value;
        enum err err = smtp_param_next(&rest, &keyword, &value);
        if (err == ERR_NOTFOUND) {
            return good;
        }
        if (err != OK) {
            return (struct smtp_status){501, "5.5.4", "bad parameter"};
        }
        const struct parameter *found = parameter_find(table, keyword, p->offer->what);
        if (found == NULL) {
            return (struct smtp_status){555, "5.5.4", "parameter not recognized"};
        }
        unsigned bit = 1u << (found - table);
        if ((seen & bit) != 0) {
            return (struct smtp_status){501, "5.5.4", "a parameter is given twice"};
        }
        if (!found->take(p, value)) {
            return (struct smtp_status){501, "5.5.4", found->refusal};
        }
        if ((found->needs & (SMTP_OFFER_ESMTP | SMTP_OFFER_AUTH)) == 0) { /* libraries repeat the others: SIZE, BODY */
            seen |= bit;
        }
    }
}

struct smtp_status smtp_options_parse_mail(struct slice text, const struct smtp_offer *offer,
                                           struct smtp_mail_options *out)
{
    struct parsing p = {.offer = offer, .mail = out};
    memset(out, 0, sizeof(*out));
    struct smtp_status st = parse_parameters(&p, mail_parameters, text);
    if (out->release_ms == offer->now_ms) {
        out->release_ms = 0;
    }
    if (st.code == 250 && out->by_ms != 0 && out->by_ms <= out->release_ms) {
        return (struct smtp_status){501, "5.5.4", "the message would be held beyond the time of BY"};
    }
    return st;
}

struct smtp_status smtp_options_parse_rcpt(struct slice text, const struct smtp_offer *offer,
                                           struct smtp_rcpt_options *out)
{
    struct parsing p = {.offer = offer, .rcpt = out};
    *out = (struct smtp_rcpt_options){.orcpt = slice_str("")};
    return parse_parameters(&p, rcpt_parameters, text);
}
