#include "frontend/imap_syntax/imap_parse.h"

#include "frontend/backend/share_spelling.h"
#include "frontend/imap_syntax/imap_frame.h"
#include "frontend/imap_syntax/imap_utf7.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/namespace.h"
#include "proto/message/utf8.h"

#define MAILBOX_BYTES_MAX 4096
#define ARRAY_ITEMS_FIRST 8

void imap_cursor_init(struct imap_cursor *c, struct slice text, struct arena *arena, const struct imap_limits *limits)
{
    c->p = text.p;
    c->end = text.p == NULL ? NULL : text.p + text.n;
    c->delimited = text.p;
    c->arena = arena;
    c->limits = limits;
    c->reason = NULL;
    c->more = false;
    c->code = NULL;
    c->depth = 0;
    c->enabled = 0;
    c->shared_prefix = NULL;
    c->plain_shares = false;
}

bool imap_parse_fail(struct imap_cursor *c, const char *reason)
{
    if (c->reason == NULL) {
        c->reason = reason;
    }
    return false;
}

bool imap_parse_over_limit(struct imap_cursor *c, const char *reason)
{
    c->code = "LIMIT";
    return imap_parse_fail(c, reason);
}

/* A command that is too complex fills the arena. If an allocation fails long before that, the process lacks memory. */
bool imap_parse_nomem(struct imap_cursor *c)
{
    if (c->reason == NULL && c->arena->used_bytes < c->arena->limit_bytes / 8) {
        c->code = "UNAVAILABLE";
        return imap_parse_fail(c, "Temporarily unavailable, try again later");
    }
    return imap_parse_fail(c, "Command is too complex");
}

/* The array doubles when it is full, which it is at ARRAY_ITEMS_FIRST and at each later power of two. */
void *imap_parse_grow(struct imap_cursor *c, void *array, size_t n, size_t item_bytes)
{
    if (n != 0 && (n < ARRAY_ITEMS_FIRST || (n & (n - 1)) != 0)) {
        return array;
    }
    void *grown = arena_calloc(c->arena, size_max(ARRAY_ITEMS_FIRST, 2 * n), item_bytes);
    if (grown == NULL) {
        (void)imap_parse_nomem(c);
    } else if (n > 0) {
        memcpy(grown, array, n * item_bytes);
    }
    return grown;
}

bool imap_parse_char(struct imap_cursor *c, char ch)
{
    if (imap_take(c, ch)) {
        return true;
    }
    return imap_parse_fail(c, ch == ']' ? "Expected ']'" : "Unexpected character");
}

static bool is_space(uint8_t b)
{
    return b == ' ' || b == '\t';
}

void imap_skip_spaces(struct imap_cursor *c)
{
    while (is_space(imap_peek(c))) {
        c->p++;
    }
}

bool imap_take_sp(struct imap_cursor *c)
{
    if (!is_space(imap_peek(c)) && c->p != c->delimited) {
        return false;
    }
    imap_skip_spaces(c);
    return c->p < c->end && *c->p != ')';
}

bool imap_parse_sp(struct imap_cursor *c)
{
    return imap_take_sp(c) || imap_parse_fail(c, c->p == c->end ? "Missing argument" : "Expected a space");
}

bool imap_take_open(struct imap_cursor *c)
{
    if (!imap_take(c, '(')) {
        return false;
    }
    imap_skip_spaces(c);
    c->delimited = c->p;
    return true;
}

bool imap_parse_open(struct imap_cursor *c)
{
    return imap_take_open(c) || imap_parse_fail(c, "Expected '('");
}

bool imap_take_close(struct imap_cursor *c)
{
    imap_skip_spaces(c);
    if (!imap_take(c, ')')) {
        return false;
    }
    c->delimited = c->p;
    return true;
}

bool imap_parse_close(struct imap_cursor *c)
{
    return imap_take_close(c) || imap_parse_fail(c, "Expected ')'");
}

bool imap_parse_end(struct imap_cursor *c)
{
    imap_skip_spaces(c);
    return c->p == c->end || imap_parse_fail(c, "Unexpected text after the arguments");
}

/* atom-specials: "(" / ")" / "{" / SP / CTL / list-wildcards / quoted-specials / resp-specials */
bool imap_is_atom_char(uint8_t b)
{
    if (b <= ' ' || b >= 0x7f) {
        return false;
    }
    switch (b) {
    case '(':
    case ')':
    case '{':
    case '%':
    case '*':
    case '"':
    case '\\':
    case ']':
        return false;
    default:
        return true;
    }
}

bool imap_take_word(struct imap_cursor *c, const char *word)
{
    size_t n = strlen(word);
    if ((size_t)(c->end - c->p) < n || !slice_ieq_str(slice_make(c->p, n), word)) {
        return false;
    }
    if (c->p + n < c->end && imap_is_atom_char(c->p[n]) && c->p[n] != '[') {
        return false;
    }
    c->p += n;
    return true;
}

typedef bool (*char_class)(uint8_t b);

static bool parse_chars(struct imap_cursor *c, char_class is, const char *reason, struct slice *out)
{
    const uint8_t *from = c->p;
    while (c->p < c->end && is(*c->p)) {
        c->p++;
    }
    if (c->p == from) {
        return imap_parse_fail(c, reason);
    }
    *out = slice_make(from, (size_t)(c->p - from));
    return true;
}

/* tag = 1*<any ASTRING-CHAR except "+"> */
static bool is_tag_char(uint8_t b)
{
    return b != '+' && (imap_is_atom_char(b) || b == ']');
}

/* ASTRING-CHAR, and the specials that cannot begin or end another argument. */
static bool is_astring_char(uint8_t b)
{
    return imap_is_atom_char(b) || b == ']' || b == '%' || b == '*' || b == '\\';
}

bool imap_parse_tag(struct imap_cursor *c, struct slice *out)
{
    struct slice tag;
    if (!parse_chars(c, is_tag_char, "Missing or invalid tag", &tag)) {
        return false;
    }
    if (c->p < c->end && *c->p != ' ') {
        return imap_parse_fail(c, "Missing or invalid tag");
    }
    *out = tag;
    return true;
}

bool imap_is_atom(struct slice s)
{
    for (size_t i = 0; i < s.n; i++) {
        if (!imap_is_atom_char(s.p[i])) {
            return false;
        }
    }
    return s.n > 0;
}

bool imap_parse_atom(struct imap_cursor *c, struct slice *out)
{
    return parse_chars(c, imap_is_atom_char, "Expected an atom", out);
}

static bool is_utf8(struct slice s)
{
    enum utf8_stop stop;
    return utf8_valid_bytes(s, &stop) == s.n;
}

/* quoted = DQUOTE *QUOTED-CHAR DQUOTE. A client that has enabled UTF-8 must keep to it (RFC 9755, 3). The 8-bit bytes
 * of others are let through to where a charset is known. */
static bool parse_quoted(struct imap_cursor *c, struct slice *out)
{
    const uint8_t *from = ++c->p;
    bool escaped = false;
    while (c->p < c->end && *c->p != '"') {
        if (*c->p == '\\') {
            escaped = true;
            c->p++;
            if (imap_peek(c) != '"' && imap_peek(c) != '\\') {
                return imap_parse_fail(c, "Invalid escape in a quoted string");
            }
        } else if (*c->p == 0 || *c->p == '\r' || *c->p == '\n') {
            return imap_parse_fail(c, "Invalid character in a quoted string");
        }
        c->p++;
    }
    struct slice raw = slice_make(from, (size_t)(c->p - from));
    if (!imap_take(c, '"')) {
        return imap_parse_fail(c, "Quoted string without its end");
    }
    if ((c->enabled & IMAP_ENABLED_UNICODE) != 0 && !is_utf8(raw)) {
        return imap_parse_fail(c, "Invalid UTF-8 in a quoted string");
    }
    if (!escaped) {
        *out = raw;
        return true;
    }
    uint8_t *to = arena_alloc(c->arena, raw.n);
    if (to == NULL) {
        return imap_parse_nomem(c);
    }
    size_t n = 0;
    for (size_t i = 0; i < raw.n; i++) {
        if (raw.p[i] == '\\') {
            i++;
        }
        to[n++] = raw.p[i];
    }
    *out = slice_make(to, n);
    return true;
}

/* The part of a literal before its bytes: "{" number ["+"] "}" CRLF */
static bool parse_literal_begin(struct imap_cursor *c, uint64_t *out_bytes, bool *out_sync)
{
    struct slice rest = slice_make(c->p, (size_t)(c->end - c->p));
    size_t lf = slice_find(rest, '\n');
    size_t n = lf > 0 && rest.p[lf - 1] == '\r' ? lf - 1 : lf;
    if (lf == rest.n || slice_find(rest, '}') + 1 != n ||
        !imap_literal_header(slice_sub(rest, 0, n), out_bytes, out_sync)) {
        return imap_parse_fail(c, "Invalid literal");
    }
    c->p += lf + 1;
    return true;
}

bool imap_parse_literal_header(struct imap_cursor *c, uint64_t *out_bytes, bool *out_sync)
{
    if (imap_peek(c) != '{') {
        return imap_parse_fail(c, "Expected a literal");
    }
    /* Not even a space may follow, because it would be a byte of the literal. */
    return parse_literal_begin(c, out_bytes, out_sync) && (c->p == c->end || imap_parse_fail(c, "Invalid literal"));
}

static bool parse_literal(struct imap_cursor *c, struct slice *out)
{
    uint64_t bytes;
    bool sync;
    if (!parse_literal_begin(c, &bytes, &sync)) {
        return false;
    }
    if (bytes > (uint64_t)(c->end - c->p)) {
        c->more = true;
        return imap_parse_fail(c, "Literal is incomplete");
    }
    *out = slice_make(c->p, (size_t)bytes);
    c->p += bytes;
    return true;
}

bool imap_take_binary_mark(struct imap_cursor *c)
{
    return c->end - c->p > 1 && c->p[1] == '{' && imap_take(c, '~');
}

bool imap_parse_string(struct imap_cursor *c, struct slice *out)
{
    if (!imap_at_string(c)) {
        return imap_parse_fail(c, "Expected a string");
    }
    if (!(imap_peek(c) == '"' ? parse_quoted(c, out) : parse_literal(c, out))) {
        return false;
    }
    c->delimited = c->p;
    return true;
}

bool imap_parse_astring(struct imap_cursor *c, struct slice *out)
{
    if (imap_at_string(c)) {
        return imap_parse_string(c, out);
    }
    return parse_chars(c, is_astring_char, "Expected a string", out);
}

bool imap_take_option(struct imap_cursor *c, const char *word)
{
    if (!imap_at_string(c)) {
        return imap_take_word(c, word);
    }
    struct imap_cursor ahead = *c;
    struct slice value;
    if (!imap_parse_string(&ahead, &value) || !slice_ieq_str(value, word)) {
        c->more = ahead.more;
        return false;
    }
    *c = ahead;
    return true;
}

bool imap_value_enter(struct imap_cursor *c, struct slice *out_rest)
{
    struct slice value;
    if (!imap_parse_astring(c, &value)) {
        return false;
    }
    *out_rest = slice_make(c->p, (size_t)(c->end - c->p));
    c->p = value.p;
    c->end = value.p + value.n;
    return true;
}

bool imap_value_leave(struct imap_cursor *c, struct slice rest)
{
    const bool whole = c->p == c->end;
    c->p = rest.p;
    c->end = rest.p + rest.n;
    return whole || imap_parse_fail(c, "Unexpected character");
}

bool imap_parse_nstring(struct imap_cursor *c, struct slice *out)
{
    if (imap_take_word(c, "NIL")) {
        *out = slice_make(NULL, 0);
        return true;
    }
    return imap_parse_astring(c, out);
}

bool imap_parse_number63(struct imap_cursor *c, uint64_t *out)
{
    struct slice digits;
    uint64_t v;
    const bool string = imap_at_string(c);
    struct slice rest = {0};
    if ((string && !imap_value_enter(c, &rest)) || !parse_chars(c, imap_is_digit, "Expected a number", &digits) ||
        (string && !imap_value_leave(c, rest))) {
        return false;
    }
    if (slice_u64(digits, &v) != OK || v > INT64_MAX) {
        return imap_parse_fail(c, "Number is too large");
    }
    *out = v;
    return true;
}

bool imap_parse_number(struct imap_cursor *c, uint32_t *out)
{
    uint64_t v;
    if (!imap_parse_number63(c, &v)) {
        return false;
    }
    if (v > UINT32_MAX) {
        return imap_parse_fail(c, "Number is too large");
    }
    *out = (uint32_t)v;
    return true;
}

bool imap_parse_nz_number(struct imap_cursor *c, uint32_t *out)
{
    uint32_t v;
    if (!imap_parse_number(c, &v)) {
        return false;
    }
    if (v == 0) {
        return imap_parse_fail(c, "Number must not be zero");
    }
    *out = v;
    return true;
}

/* ERR_INVAL: the name is not in the session's encoding, or has a NUL. */
static enum err name_to_utf8(const struct imap_cursor *c, struct slice name, struct buf *out)
{
    if ((c->enabled & IMAP_ENABLED_UNICODE) == 0) {
        return imap_utf7_decode(name, out);
    }
    if (!is_utf8(name) || slice_find(name, 0) < name.n) {
        return ERR_INVAL;
    }
    return buf_append_slice(out, name);
}

static bool decode_name(struct imap_cursor *c, struct slice name, char **out)
{
    if (name.n > MAILBOX_BYTES_MAX) {
        return imap_parse_fail(c, "Mailbox name is too long");
    }
    SCOPED_BUF(utf8, MAILBOX_BYTES_MAX);
    enum err e = name_to_utf8(c, name, &utf8);
    if (e == ERR_LIMIT) {
        return imap_parse_fail(c, "Mailbox name is too long");
    }
    if (e != OK && e != ERR_INVAL) {
        return imap_parse_nomem(c);
    }
    /* The grammar allows a wrongly encoded name, so the reply must be NO and not BAD: storage does not find the name.
     */
    char *z = arena_slice_str(c->arena, e == ERR_INVAL ? slice_str(IMAP_NO_NAME) : buf_slice(&utf8));
    if (z == NULL) {
        return imap_parse_nomem(c);
    }
    namespace_exchange((struct folder_namespace){.dot_separator = (c->enabled & IMAP_ENABLED_DOTS) != 0}, z);
    *out = z;
    return true;
}

bool imap_parse_mailbox(struct imap_cursor *c, char **out)
{
    struct slice name;
    char *z;
    if (!imap_parse_astring(c, &name) || !decode_name(c, name, &z)) {
        return false;
    }
    c->plain_shares = c->plain_shares || share_spelling_is_plain(c->shared_prefix, z);
    share_spelling_unescape(c->shared_prefix, z);
    size_t n = strlen(z);
    if (n == 0) {
        /* In a request to storage an empty name would mean that none was given. */
        *out = arena_slice_str(c->arena, slice_str(IMAP_NO_NAME));
        return *out != NULL || imap_parse_nomem(c);
    }
    if (n > 1 && z[n - 1] == '/') {
        z[--n] = '\0';
    }
    /* INBOX is case-insensitive (RFC 3501, 5.1), also as the root of its children. */
    if (n >= 5 && slice_ieq_str(slice_make(z, 5), "INBOX") && (n == 5 || z[5] == '/')) {
        memcpy(z, "INBOX", 5);
    }
    *out = z;
    return true;
}

bool imap_parse_pattern(struct imap_cursor *c, char **out)
{
    struct slice name;
    return imap_parse_astring(c, &name) && decode_name(c, name, out);
}

bool imap_parse_enter(struct imap_cursor *c)
{
    if (c->depth >= c->limits->depth_max) {
        return imap_parse_fail(c, "Nested too deeply");
    }
    c->depth++;
    return true;
}

void imap_parse_leave(struct imap_cursor *c)
{
    c->depth--;
}
