#include "frontend/smtp/syntax/smtp_path.h"

#include <string.h>

#include "frontend/smtp/syntax/smtp_words.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "proto/message/utf8.h"

static bool is_alnum(uint8_t c)
{
    return (c >= '0' && c <= '9') || (ascii_lower(c) >= 'a' && ascii_lower(c) <= 'z');
}

/* A position in the input and two outputs: the wire form and the form for look-ups. */
struct scan {
    struct slice in;
    size_t at;
    struct smtp_path *out;
    size_t mailbox;
    size_t lookup;
    bool bracket; /* inside of "<" and ">" */
};

static int peek(const struct scan *s)
{
    if (s->at < s->in.n) {
        return s->in.p[s->at];
    }
    return -1;
}

static bool path_take(struct scan *s, uint8_t c)
{
    if (peek(s) != c) {
        return false;
    }
    s->at++;
    return true;
}

static enum err emit(struct scan *s, const uint8_t *p, size_t n, bool lookup)
{
    if (s->mailbox + n >= sizeof(s->out->mailbox) || (lookup && s->lookup + n >= sizeof(s->out->lookup))) {
        return ERR_LIMIT;
    }
    memcpy(s->out->mailbox + s->mailbox, p, n);
    s->mailbox += n;
    if (lookup) {
        memcpy(s->out->lookup + s->lookup, p, n);
        s->lookup += n;
    }
    return OK;
}

static struct slice scan_rest(const struct scan *s)
{
    return slice_sub(s->in, s->at, s->in.n);
}

/* The wire form keeps quotes and backslashes, unless it needs none (RFC 5321, 4.1.2). */
static enum err scan_local(struct scan *s)
{
    struct slice local = slice_sub(scan_rest(s), 0, mail_local_scan(scan_rest(s)));
    if (local.n == 0) {
        return ERR_INVAL;
    }
    s->at += local.n;
    s->out->utf8 = !utf8_is_ascii(local);
    if (local.p[0] != '"') {
        return emit(s, local.p, local.n, true);
    }
    SCOPED_BUF(unquoted, MAIL_LOCAL_BYTES_MAX);
    TRY(mail_local_unquote(local, &unquoted));
    if (mail_local_is_dot_string(buf_slice(&unquoted))) {
        return emit(s, buf_slice(&unquoted).p, unquoted.len, true);
    }
    if (unquoted.len > 0) {
        memcpy(s->out->lookup, buf_slice(&unquoted).p, unquoted.len);
    }
    s->lookup = unquoted.len;
    return emit(s, local.p, local.n, false);
}

static enum err scan_domain(struct scan *s)
{
    struct slice domain = slice_sub(scan_rest(s), 0, domain_name_scan(scan_rest(s)));
    if (domain.n == 0) {
        return ERR_INVAL;
    }
    if (domain.n > DOMAIN_BYTES_MAX) {
        return ERR_LIMIT;
    }
    s->out->literal = domain.p[0] == '[';
    s->out->utf8 = s->out->utf8 || !utf8_is_ascii(domain);
    s->at += domain.n;
    (void)path_take(s, '.'); /* the dot of the root, "example.org." */
    return emit(s, domain.p, domain.n, true);
}

/* A-d-l = "@" Domain *("," "@" Domain) ":" and is ignored (RFC 5321, 4.1.1.3: MUST be accepted, SHOULD be ignored). */
static enum err skip_route(struct scan *s)
{
    if (peek(s) != '@') {
        return OK;
    }
    do {
        if (!path_take(s, '@')) {
            return ERR_INVAL;
        }
        size_t n = domain_name_scan(scan_rest(s));
        if (n == 0) {
            return ERR_INVAL;
        }
        s->at += n;
    } while (path_take(s, ','));
    if (!path_take(s, ':')) {
        return ERR_INVAL;
    }
    return OK;
}

/* Where a path may end: before the ">", without brackets before a blank. */
static bool at_end(const struct scan *s)
{
    int c = peek(s);
    if (s->bracket) {
        return c == '>' || smtp_is_blank(c);
    }
    return smtp_is_blank(c) || c < 0;
}

/* Skips a quoted string or a comment, which may be nested. Without its end, the rest of the input is skipped. */
static void skip_enclosed(struct scan *s)
{
    const bool is_comment = peek(s) == '(';
    s->at++;
    for (size_t depth = 1; depth > 0 && s->at < s->in.n;) {
        const uint8_t c = s->in.p[s->at++];
        if (c == '\\' && s->at < s->in.n) {
            s->at++;
        } else if (is_comment && c == '(') {
            depth++;
        } else if ((is_comment && c == ')') || (!is_comment && c == '"')) {
            depth--;
        }
    }
}

/* Between brackets, this also skips comments. */
static void skip_spaces(struct scan *s)
{
    while (smtp_is_blank(peek(s)) || (s->bracket && peek(s) == '(')) {
        if (peek(s) == '(') {
            skip_enclosed(s);
        } else {
            s->at++;
        }
    }
}

/* Skips a name and the delimiter after it. Returns false, and skips nothing, if there is no such delimiter before one
 * of `stops`. */
static bool skip_name_until(struct scan *s, uint8_t delimiter, const char *stops)
{
    const size_t start = s->at;
    while (peek(s) > 0 && peek(s) != delimiter && strchr(stops, peek(s)) == NULL) {
        if (peek(s) == '"' || peek(s) == '(') {
            skip_enclosed(s);
        } else {
            s->at++;
        }
    }
    if (path_take(s, delimiter)) {
        return true;
    }
    s->at = start;
    return false;
}

/* Between brackets, the "@" may have blanks around it. */
static void skip_inner_spaces(struct scan *s)
{
    if (s->bracket) {
        skip_spaces(s);
    }
}

static enum err scan_at_domain(struct scan *s)
{
    static const uint8_t at_sign = '@';
    if (!path_take(s, '@')) {
        return ERR_INVAL;
    }
    skip_inner_spaces(s);
    TRY(emit(s, &at_sign, 1, true));
    return scan_domain(s);
}

/* The quotes enclose a whole address, as in <"ann@example.org">. */
static enum err rescan_unquoted(struct scan *s)
{
    char text[sizeof(s->out->lookup)];
    memcpy(text, s->out->lookup, s->lookup);
    memset(s->out, 0, sizeof(*s->out));
    struct scan inner = {.in = slice_make(text, s->lookup), .out = s->out};
    TRY(scan_local(&inner));
    TRY(scan_at_domain(&inner));
    if (inner.at < inner.in.n) {
        return ERR_INVAL;
    }
    return OK;
}

/* Mailbox = Local-part "@" ( Domain / address-literal ). Without "@" it is postmaster as a recipient, and as a sender
 * whatever a device calls itself. */
static enum err scan_mailbox(struct scan *s, bool sender)
{
    TRY(scan_local(s));
    const struct slice local = slice_make(s->out->lookup, s->lookup);
    if (local.n > MAIL_LOCAL_BYTES_MAX) {
        return ERR_LIMIT;
    }
    skip_inner_spaces(s);
    if (!at_end(s)) {
        return scan_at_domain(s);
    }
    if (mail_address_has_at(local)) {
        return rescan_unquoted(s);
    }
    s->out->bare = sender ? s->bracket : slice_ieq_str(local, "postmaster");
    if (!s->out->bare) {
        return ERR_INVAL;
    }
    return OK;
}

/* A comma or a semicolon is left over from a list of addresses. */
static void skip_leftovers(struct scan *s)
{
    skip_spaces(s);
    if (path_take(s, ',') || path_take(s, ';')) {
        skip_spaces(s);
    }
}

static enum err scan_closing(struct scan *s)
{
    skip_leftovers(s);
    if (!path_take(s, '>')) {
        return ERR_INVAL;
    }
    return OK;
}

/* Scans what follows a "<", and the ">". */
static enum err scan_bracketed(struct scan *s, bool sender)
{
    skip_spaces(s);
    if (sender && peek(s) == '>') {
        s->out->null = true;
    } else {
        (void)skip_name_until(s, ':', "@<>,;"); /* This is a group's name, or "mailto". */
        skip_spaces(s);
        TRY(skip_route(s));
        TRY(scan_mailbox(s, sender));
    }
    return scan_closing(s);
}

static enum err scan_path(struct scan *s, bool sender)
{
    skip_spaces(s); /* the space in "MAIL FROM: <a@b>" is wrong but common */
    s->bracket = skip_name_until(s, '<', " \t>,;");
    if (!s->bracket) { /* devices and old programs leave the brackets out, and the meaning is clear */
        TRY(skip_route(s));
        TRY(scan_mailbox(s, sender));
        if (!at_end(s)) {
            return ERR_INVAL;
        }
        return OK;
    }
    /* Programs put the value of a header field between the brackets, as in "<Ann <ann@example.org>>". */
    const bool nested = skip_name_until(s, '<', ">,;");
    TRY(scan_bracketed(s, sender));
    if (nested) {
        TRY(scan_closing(s));
    }
    if (!smtp_is_blank(peek(s))) {
        skip_leftovers(s);
    }
    return OK;
}

enum err smtp_path_parse(struct slice in, bool sender, struct smtp_path *out, struct slice *out_rest)
{
    memset(out, 0, sizeof(*out));
    struct scan s = {.in = in, .out = out};
    TRY(scan_path(&s, sender));
    *out_rest = slice_sub(in, s.at, in.n);
    return OK;
}

enum err smtp_path_parse_remote(const char *text, struct smtp_path *out)
{
    struct slice rest;
    if (smtp_path_parse(slice_str(text), false, out, &rest) != OK || rest.n > 0 || out->bare) {
        return ERR_INVAL;
    }
    return OK;
}

/* esmtp-value = 1*(%d33-60 / %d62-126), UTF-8 with SMTPUTF8. The parameter decides about "=" and about no value. */
static bool value_valid(struct slice v)
{
    for (size_t i = 0; i < v.n; i++) {
        if (v.p[i] <= 0x20 || v.p[i] == 0x7f) {
            return false;
        }
    }
    return true;
}

/* esmtp-keyword = (ALPHA / DIGIT) *(ALPHA / DIGIT / "-") */
bool smtp_keyword_valid(struct slice k)
{
    for (size_t i = 0; i < k.n; i++) {
        if (!is_alnum(k.p[i]) && !(i > 0 && k.p[i] == '-')) {
            return false;
        }
    }
    return k.n > 0;
}

enum err smtp_param_next(struct slice *io_rest, struct slice *out_keyword, struct slice *out_value)
{
    struct slice rest = *io_rest;
    const struct slice word = smtp_word_cut(&rest);
    if (word.n == 0) {
        return ERR_NOTFOUND;
    }
    size_t equals = slice_find(word, '=');
    struct slice value = slice_make(NULL, 0);
    if (equals < word.n) {
        value = slice_sub(word, equals + 1, word.n);
        if (!value_valid(value)) {
            return ERR_INVAL;
        }
    }
    struct slice keyword = slice_sub(word, 0, equals);
    if (!smtp_keyword_valid(keyword)) {
        return ERR_INVAL;
    }
    *io_rest = rest;
    *out_keyword = keyword;
    *out_value = value;
    return OK;
}
