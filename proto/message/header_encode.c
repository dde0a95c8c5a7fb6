/* The 7-bit forms of header text: encoded words (RFC 2047) and encoded parameters (RFC 2231). */
#include "proto/base/b64.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/message/fold.h"
#include "proto/message/idn.h"
#include "proto/message/lex.h"
#include "proto/message/message.h"
#include "proto/message/utf8.h"
#include "proto/message/word.h"

#define PLAIN_BYTES_MAX 900    /* of a word or a parameter, which then fits a line with what stands around it */
#define ENCODED_WORD_BYTES 75  /* RFC 2047, 2 */
#define SECTION_OCTETS 20      /* of a parameter's value in one line */
#define ONE_SECTION_OCTETS 100 /* a value up to this size is not cut, since more readers know that form */
#define SECTION_BYTES_MAX 300  /* A sender's section of this size still fits a line when it is percent-encoded. */
#define LONG_WORD_OCTETS 600   /* An encoded word with this many octets still fits a line. */
#define CHARSET_BYTES_MAX 40
#define ATTRIBUTE_BYTES_MAX 40
#define DOMAIN_ARENA_BYTES 8192

struct writer {
    struct buf *out;
    const char *charset;
    bool utf8;             /* 8-bit text may stay */
    size_t word_max;       /* a longer word is encoded */
    bool has_rfc2231;      /* The field has a parameter in the form of RFC 2231 already. */
    bool encodes_sections; /* The field's parameters that come in sections must be percent-encoded. */
};

static bool needs_encoding(const struct writer *w, struct slice text)
{
    return text.n > w->word_max || (!w->utf8 && !utf8_is_ascii(text));
}

/* --- encoded words --- */

/* Some readers decode each word by itself. In other charsets than these, a cut could split a character. */
static size_t word_octets_max(struct slice charset)
{
    static const char *const prefixes[] = {"utf-8", "us-ascii", "iso-8859", "windows-125", "koi8", "unknown-8bit"};
    for (size_t i = 0; i < sizeof(prefixes) / sizeof(prefixes[0]); i++) {
        if (slice_istarts_with(charset, prefixes[i])) {
            return (ENCODED_WORD_BYTES - strlen("=?") - strlen("?b?") - strlen("?=") - charset.n) / 4 * 3;
        }
    }
    return LONG_WORD_OCTETS;
}

static enum err put_encoded(struct slice charset, struct slice text, struct buf *out)
{
    const size_t octets_max = word_octets_max(charset);
    for (const char *before = ""; text.n > 0; before = "\r\n ") {
        size_t n = size_min(text.n, octets_max);
        for (size_t back = 0; back < 3 && n < text.n && (text.p[n] & 0xc0) == 0x80; back++) {
            n--; /* a word has whole characters */
        }
        TRY(buf_printf(out, "%s=?%.*s?b?", before, (int)charset.n, (const char *)charset.p));
        TRY(b64_encode(out, slice_sub(text, 0, n)));
        TRY(buf_append_str(out, "?="));
        text = slice_sub(text, n, text.n);
    }
    return OK;
}

/* Returns whether the text begins with an encoded word whose charset can be written again. */
static bool starts_with_encoded_word(struct slice text, struct msg_word *out)
{
    if (!msg_word_read(text, out) || out->charset.n > CHARSET_BYTES_MAX) {
        return false;
    }
    for (size_t i = 0; i < out->charset.n; i++) {
        const uint8_t c = out->charset.p[i];
        if (c <= ' ' || c >= 0x7f || strchr("()<>@,;\\\"", c) != NULL) {
            return false;
        }
    }
    return true;
}

static bool has_encoded_word(struct slice text)
{
    struct msg_word word;
    while (text.n > 0 && !starts_with_encoded_word(text, &word)) {
        text = slice_sub(text, 1, text.n);
    }
    return text.n > 0;
}

/* An encoded word, or the text up to the next white space or encoded word. */
struct text_token {
    struct slice space; /* The white space in front of it. */
    struct slice text;  /* It is empty at the end. */
    bool is_encoded;
    struct msg_word word;
};

static struct text_token text_token_take(struct slice *io_text)
{
    struct text_token t = {.is_encoded = false};
    size_t n = 0;
    while (n < io_text->n && msg_is_space(io_text->p[n])) {
        n++;
    }
    t.space = slice_sub(*io_text, 0, n);
    const struct slice rest = slice_sub(*io_text, n, io_text->n);
    t.is_encoded = starts_with_encoded_word(rest, &t.word);
    n = t.is_encoded ? t.word.bytes : 0;
    while (!t.is_encoded && n < rest.n && !msg_is_space(rest.p[n]) &&
           !starts_with_encoded_word(slice_sub(rest, n, rest.n), &t.word)) {
        n++;
    }
    t.text = slice_sub(rest, 0, n);
    *io_text = slice_sub(rest, n, rest.n);
    return t;
}

/* An encoded word that has 8-bit octets, or is too long, is written again with the same octets and charset. */
static enum err put_token(const struct writer *w, const struct text_token *t)
{
    if (!t->is_encoded || !needs_encoding(w, t->text)) {
        return buf_append_slice(w->out, t->text);
    }
    SCOPED_BUF(octets, MSG_WORD_OCTETS_MAX);
    TRY(msg_word_decode(&t->word, &octets));
    if (octets.len == 0) { /* Without the word, readers would show the white space around it. */
        return buf_append_str(w->out, "=?utf-8?q?\?=");
    }
    return put_encoded(t->word.charset, buf_slice(&octets), w->out);
}

/* Encodes each run of words that need it. Readers drop white space between two encoded words. So such white space goes
 * into the run, and a space can be added where a word touches an encoded word. */
static enum err put_text(const struct writer *w, struct slice text)
{
    struct slice run = slice_make(NULL, 0);
    bool after_encoded = false;
    for (;;) {
        const struct text_token t = text_token_take(&text);
        const bool touches_previous = t.text.n > 0 && t.space.n == 0 && (after_encoded || run.n > 0);
        const bool touches_next = text.n > 0 && !msg_is_space(text.p[0]);
        const struct slice space = touches_previous ? slice_str(" ") : t.space;
        if (!t.is_encoded && (needs_encoding(w, t.text) || touches_previous || touches_next)) {
            if (run.n == 0) {
                TRY(buf_append_slice(w->out, space));
                run.p = after_encoded ? t.space.p : t.text.p;
            }
            run.n = (size_t)(t.text.p + t.text.n - run.p);
            continue;
        }
        if (run.n > 0 && t.is_encoded) {
            run.n += t.space.n;
        }
        TRY(put_encoded(slice_str(w->charset), run, w->out));
        TRY(buf_append_slice(w->out, space));
        if (t.text.n == 0) {
            return OK;
        }
        TRY(put_token(w, &t));
        run.n = 0;
        after_encoded = t.is_encoded;
    }
}

/* --- structured fields --- */

/* Returns the length of the encoded word at the front, so that a comma in it does not end a name. Returns 1 if there is
 * none, or if it could hide an address or a parameter. */
static size_t unbroken_bytes(struct slice text)
{
    struct msg_word word;
    if (!starts_with_encoded_word(text, &word)) {
        return 1;
    }
    for (size_t i = 0; i < word.text.n; i++) {
        if (strchr("@<>;", word.text.p[i]) != NULL) {
            return 1;
        }
    }
    return word.bytes;
}

/* The bytes in front of the first of `stops` that is outside of quoted strings, comments and encoded words. */
static size_t span_until(struct slice text, const char *stops)
{
    struct msg_lex l = msg_lex_make(text);
    struct msg_text nowhere = {.cap = 0};
    while (l.p < l.end && (*l.p == '\0' || strchr(stops, *l.p) == NULL)) {
        if (*l.p == '"') {
            msg_lex_quoted(&l, &nowhere);
        } else if (*l.p == '(') {
            msg_lex_comment(&l, NULL);
        } else {
            l.p += unbroken_bytes(slice_make(l.p, (size_t)(l.end - l.p)));
        }
    }
    return text.n - (size_t)(l.end - l.p);
}

static enum err unquote(struct slice text, struct buf *out)
{
    for (size_t i = 0; i < text.n; i++) {
        if (text.p[i] == '\\' && i + 1 < text.n) {
            TRY(buf_append_u8(out, text.p[++i]));
        } else if (text.p[i] != '"') {
            TRY(buf_append_u8(out, text.p[i]));
        }
    }
    return OK;
}

/* A name or a comment is encoded as a whole, since its special characters lose their quotes. */
static enum err put_phrase(const struct writer *w, struct slice phrase)
{
    struct writer whole = *w;
    whole.word_max = 0;
    SCOPED_BUF(text, phrase.n);
    TRY(unquote(phrase, &text));
    return put_text(&whole, buf_slice(&text));
}

/* Only the comments of the text are encoded. */
static enum err put_commented(const struct writer *w, struct slice text)
{
    while (text.n > 0) {
        size_t n = span_until(text, "(");
        TRY(buf_append_slice(w->out, slice_sub(text, 0, n)));
        struct msg_lex l = msg_lex_make(slice_sub(text, n, text.n));
        if (l.p < l.end) {
            msg_lex_comment(&l, NULL);
        }
        struct slice comment = slice_sub(text, n, text.n - (size_t)(l.end - l.p));
        text = slice_sub(text, n + comment.n, text.n);
        if (needs_encoding(w, comment) && comment.p[comment.n - 1] == ')') {
            TRY(buf_append_u8(w->out, '('));
            TRY(put_phrase(w, slice_sub(comment, 1, comment.n - 1)));
            comment = slice_str(")");
        }
        TRY(buf_append_slice(w->out, comment));
    }
    return OK;
}

/* The domain of the first address in the text gets A-labels, unless something in front of it needs UTF-8 anyway. */
static enum err put_address(const struct writer *w, struct slice text)
{
    const struct slice front = slice_sub(text, 0, span_until(text, "@") + 1);
    const struct slice rest = slice_sub(text, front.n, text.n);
    const struct slice domain = slice_sub(rest, 0, span_until(rest, ">; \t("));
    struct slice ascii;
    SCOPED_ARENA(arena, DOMAIN_ARENA_BYTES);
    if (w->utf8 || utf8_is_ascii(domain) || !utf8_is_ascii(front) || idn_to_ascii(&arena, domain, &ascii) != OK) {
        return put_commented(w, text);
    }
    TRY(put_commented(w, front));
    TRY(buf_append_slice(w->out, ascii));
    return put_commented(w, slice_sub(rest, domain.n, rest.n));
}

/* address = [display-name] "<" addr-spec ">" / addr-spec / display-name ":" [group-list] ";" */
static enum err put_addresses(const struct writer *w, struct slice list)
{
    while (list.n > 0) {
        struct slice item = slice_sub(list, 0, span_until(list, "<:,;"));
        uint8_t stop = item.n < list.n ? list.p[item.n] : ',';
        list = slice_sub(list, item.n, list.n);
        bool is_name = stop == '<' || stop == ':' || span_until(item, "@(") == item.n;
        if (is_name && needs_encoding(w, item)) {
            TRY(buf_append_u8(w->out, ' ')); /* white space stands on both sides of an encoded word */
            TRY(put_phrase(w, msg_trim(item)));
            TRY(buf_append_u8(w->out, ' '));
        } else {
            TRY(put_address(w, item));
        }
        struct slice behind = slice_sub(list, 0, stop == '<' ? slice_find(list, '>') + 1 : 1);
        TRY(put_address(w, behind));
        list = slice_sub(list, behind.n, list.n);
    }
    return OK;
}

static enum err put_percent_encoded(const struct writer *w, struct slice octets)
{
    for (size_t i = 0; i < octets.n; i++) {
        uint8_t c = octets.p[i];
        bool plain = c > ' ' && c < 0x7f && strchr("*'%()<>@,;:\\\"/[]?=", c) == NULL;
        TRY(plain ? buf_append_u8(w->out, c) : buf_printf(w->out, "%%%02X", c));
    }
    return OK;
}

/* attribute ["*" section] "*=" [charset "''"] percent-encoded octets */
static enum err put_encoded_parameter(const struct writer *w, struct slice attribute, struct slice value)
{
    const int name_bytes = (int)attribute.n;
    if (value.n <= ONE_SECTION_OCTETS) {
        TRY(buf_printf(w->out, "\r\n %.*s*=%s''", name_bytes, (const char *)attribute.p, w->charset));
        return put_percent_encoded(w, value);
    }
    TRY(buf_printf(w->out, "\r\n %.*s*0*=%s''", name_bytes, (const char *)attribute.p, w->charset));
    for (size_t section = 0; value.n > 0; section++) {
        size_t n = size_min(value.n, SECTION_OCTETS);
        for (size_t more = 0; more < 3 && n < value.n && (value.p[n] & 0xc0) == 0x80; more++) {
            n++; /* some readers decode each section by itself */
        }
        if (section > 0) {
            TRY(buf_printf(w->out, ";\r\n %.*s*%zu*=", name_bytes, (const char *)attribute.p, section));
        }
        TRY(put_percent_encoded(w, slice_sub(value, 0, n)));
        value = slice_sub(value, n, value.n);
    }
    return OK;
}

/* The value is percent-encoded already, apart from its 8-bit octets. */
static enum err put_extended_parameter(const struct writer *w, struct slice parameter)
{
    for (size_t i = 0; i < parameter.n; i++) {
        const uint8_t c = parameter.p[i];
        TRY(c < 0x80 || w->utf8 ? buf_append_u8(w->out, c) : buf_printf(w->out, "%%%02X", c));
    }
    return OK;
}

/* Readers decode encoded words in a quoted value, but not in the form of RFC 2231. */
static enum err put_parameter_as_words(const struct writer *w, struct slice attribute, struct slice value)
{
    TRY(buf_printf(w->out, "\r\n %.*s=\"", (int)attribute.n, (const char *)attribute.p));
    TRY(put_phrase(w, value));
    return buf_append_u8(w->out, '"');
}

static struct slice attribute_of(struct slice parameter)
{
    return msg_trim(slice_sub(parameter, 0, slice_find(parameter, '=')));
}

/* Returns true for attribute "*" section, which names a piece of a value that is not percent-encoded (RFC 2231, 3). */
static bool is_plain_section(struct slice attribute)
{
    uint64_t section;
    return attribute.n <= ATTRIBUTE_BYTES_MAX && !slice_istarts_with(attribute, "boundary*") &&
           slice_u64(slice_sub(attribute, slice_find(attribute, '*') + 1, attribute.n), &section) == OK;
}

/* Returns true if a section has 8-bit text, and all sections can be encoded. A long section cannot, because it
 * would exceed a line. Nor can one with an encoded word, because readers would no longer decode that word. */
static bool sections_need_encoding(struct slice parameters)
{
    bool needed = false;
    while (parameters.n > 0) {
        const struct slice parameter = slice_sub(parameters, 0, span_until(parameters, ";"));
        parameters = slice_sub(parameters, parameter.n + 1, parameters.n);
        if (!is_plain_section(attribute_of(parameter))) {
            continue;
        }
        if (parameter.n > SECTION_BYTES_MAX || has_encoded_word(parameter)) {
            return false;
        }
        needed = needed || !utf8_is_ascii(parameter);
    }
    return needed;
}

/* Only the first section can name the charset, so it is encoded even if it is ASCII. */
static enum err put_section(const struct writer *w, struct slice attribute, struct slice value)
{
    SCOPED_BUF(text, value.n);
    TRY(unquote(value, &text));
    TRY(buf_printf(w->out, "\r\n %.*s*=", (int)attribute.n, (const char *)attribute.p));
    if (slice_eq_str(slice_sub(attribute, slice_find(attribute, '*'), attribute.n), "*0")) {
        TRY(buf_printf(w->out, "%s''", w->charset));
    }
    return put_percent_encoded(w, buf_slice(&text));
}

static enum err put_parameter(const struct writer *w, struct slice parameter)
{
    struct slice attribute = attribute_of(parameter);
    struct slice value = msg_trim(slice_sub(parameter, slice_find(parameter, '=') + 1, parameter.n));
    if (w->encodes_sections && is_plain_section(attribute)) {
        return put_section(w, attribute, value);
    }
    if (attribute.n > 0 && attribute.p[attribute.n - 1] == '*') {
        return put_extended_parameter(w, parameter);
    }
    if (!needs_encoding(w, value) || attribute.n == 0 || attribute.n > ATTRIBUTE_BYTES_MAX ||
        slice_find(attribute, '*') < attribute.n || slice_ieq_str(attribute, "boundary")) {
        return put_commented(w, parameter);
    }
    if (w->has_rfc2231 || has_encoded_word(value)) { /* Readers would join two RFC 2231 forms of one parameter. */
        return put_parameter_as_words(w, attribute, value);
    }
    SCOPED_BUF(text, value.n);
    TRY(unquote(value, &text));
    return put_encoded_parameter(w, attribute, buf_slice(&text));
}

static enum err put_parameters(const struct writer *w, struct slice value)
{
    struct writer field = *w;
    /* UTF-8 that is cut within a character looks like another charset, and must not get that charset's label. */
    field.encodes_sections = !w->utf8 && strcmp(w->charset, "utf-8") == 0 && sections_need_encoding(value);
    field.has_rfc2231 = field.encodes_sections || (value.n > 0 && memmem(value.p, value.n, "*=", 2) != NULL);
    while (value.n > 0) {
        size_t n = span_until(value, ";");
        TRY(put_parameter(&field, slice_sub(value, 0, n)));
        TRY(buf_append_slice(w->out, slice_sub(value, n, n + 1)));
        value = slice_sub(value, n + 1, value.n);
    }
    return OK;
}

/* --- fields --- */

typedef enum err (*value_writer)(const struct writer *w, struct slice value);

/* Most fields that are not named here are text. */
static value_writer writer_of(struct slice name)
{
    static const struct {
        const char *name;
        value_writer put;
    } rows[] = {
        {"From", put_addresses},
        {"Sender", put_addresses},
        {"To", put_addresses},
        {"Cc", put_addresses},
        {"Bcc", put_addresses},
        {"Reply-To", put_addresses},
        {"Mail-Reply-To", put_addresses},
        {"Mail-Followup-To", put_addresses},
        {"Disposition-Notification-To", put_addresses},
        {"List-Id", put_addresses},
        {"Content-Type", put_parameters},
        {"Content-Disposition", put_parameters},
        {"Content-ID", put_commented},
        {"Content-Location", put_commented},
        {"Content-Transfer-Encoding", put_commented},
        {"MIME-Version", put_commented},
        {"Date", put_commented},
        {"Message-ID", put_commented},
        {"In-Reply-To", put_commented},
        {"References", put_commented},
        {"Received", put_address},
        {"Return-Path", put_address},
        {"Delivered-To", put_address},
        {"Authentication-Results", put_commented},
        {"DKIM-Signature", put_commented},
        {"Autocrypt", put_commented},
        {"Face", put_commented},
        {"Thread-Index", put_commented},
    };
    if (slice_istarts_with(name, "Resent-")) {
        name = slice_sub(name, strlen("Resent-"), name.n);
    }
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (slice_ieq_str(name, rows[i].name)) {
            return rows[i].put;
        }
    }
    return slice_istarts_with(name, "List-") || slice_istarts_with(name, "ARC-") ? put_commented : put_text;
}

static enum err unfold(struct slice value, struct buf *out)
{
    for (size_t i = 0; i < value.n; i++) {
        if (value.p[i] != '\r' && value.p[i] != '\n') {
            TRY(buf_append_u8(out, value.p[i]));
        }
    }
    return OK;
}

static enum err field_encode(struct writer w, struct slice name, struct slice value, struct slice field)
{
    size_t value_at = (size_t)(value.p - field.p);
    enum utf8_stop stop;
    SCOPED_BUF(line, value.n);
    if (utf8_valid_bytes(value, &stop) == value.n) {
        w.charset = "utf-8";
    }
    TRY(unfold(value, &line));
    TRY(buf_append_slice(w.out, slice_sub(field, 0, value_at)));
    TRY(writer_of(name)(&w, buf_slice(&line)));
    return buf_append_slice(w.out, slice_sub(field, value_at + value.n, field.n));
}

static enum err header_encode(struct writer w, struct slice header)
{
    struct slice name;
    struct slice value;
    struct slice field;
    while (msg_header_next(&header, &name, &value, &field)) {
        size_t column = 0;
        if (name.n > 0 && (msg_has_long_line(field, &column) || (!w.utf8 && !utf8_is_ascii(value)))) {
            TRY(field_encode(w, name, value, field));
        } else {
            TRY(buf_append_slice(w.out, field));
        }
    }
    return buf_append_slice(w.out, header);
}

enum err msg_header_encode(struct slice header, const char *charset, struct buf *out)
{
    return header_encode((struct writer){.out = out, .charset = charset, .word_max = PLAIN_BYTES_MAX}, header);
}

enum err msg_header_encode_long(struct slice header, const char *charset, struct buf *out)
{
    return header_encode((struct writer){.out = out, .charset = charset, .utf8 = true, .word_max = PLAIN_BYTES_MAX},
                         header);
}
