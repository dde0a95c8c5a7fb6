#include "frontend/verify/spf/spf_macro.h"

#include <arpa/inet.h>
#include <inttypes.h>
#include <stdio.h>

#include "frontend/dns/dns_answer.h"
#include "frontend/verify/lexical.h"
#include "proto/base/clock.h"
#include "proto/base/hex.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/message/lex.h"
#include "proto/message/utf8.h"

#define TEXT_BYTES_MAX 2048 /* before and after expansion */
#define VALUE_BYTES_MAX 1024
#define EXPLANATION_BYTES_MAX 400 /* leaves room in a reply line of SMTP */

#define NAME_LETTERS "slodipvh"
#define ALL_LETTERS NAME_LETTERS "crt"

/* Literal text, or a macro. */
struct token {
    struct slice literal;
    bool expands;   /* it began with '%' */
    uint8_t letter; /* in lower case; 0: the literal stands for it */
    bool escaped, reversed;
    uint64_t parts; /* how many are kept, from the right */
    struct slice delimiters;
};

/* --- syntax --- */

/* macro-letter *DIGIT [ "r" ] *delimiter */
static bool read_macro(struct slice inner, const char *letters, struct token *t)
{
    if (inner.n == 0 || !lexical_is_in(ascii_lower(inner.p[0]), letters)) {
        return false;
    }
    t->letter = ascii_lower(inner.p[0]);
    t->escaped = t->letter != inner.p[0];
    size_t at = 1;
    for (; at < inner.n && lexical_is_digit(inner.p[at]); at++) {
        t->parts = u64_min(t->parts * 10 + inner.p[at] - '0', VALUE_BYTES_MAX);
    }
    if (at == 1) {
        t->parts = VALUE_BYTES_MAX;
    }
    t->delimiters = slice_sub(inner, at, inner.n);
    t->reversed = lexical_take(&t->delimiters, 'r') || lexical_take(&t->delimiters, 'R');
    for (size_t i = 0; i < t->delimiters.n; i++) {
        if (!lexical_is_in(t->delimiters.p[i], ".-+,/_=")) {
            return false;
        }
    }
    return t->parts > 0;
}

static bool read_literal(struct slice *io_text, struct token *t)
{
    size_t n = 0;
    while (n < io_text->n && io_text->p[n] >= ' ' && io_text->p[n] < 0x7f && io_text->p[n] != '%') {
        n++;
    }
    t->literal = slice_sub(*io_text, 0, n);
    *io_text = slice_sub(*io_text, n, io_text->n);
    return n > 0;
}

/* macro-expand = ( "%{" macro-letter transformers *delimiter "}" ) / "%%" / "%_" / "%-"
 * False: the text is empty or malformed. */
static bool token_take(struct slice *io_text, const char *letters, struct token *t)
{
    static const char *const escapes[][2] = {{"%", "%"}, {"_", " "}, {"-", "%20"}};
    *t = (struct token){.expands = lexical_take(io_text, '%')};
    if (!t->expands) {
        return read_literal(io_text, t);
    }
    for (size_t i = 0; i < sizeof(escapes) / sizeof(escapes[0]); i++) {
        if (lexical_take(io_text, (uint8_t)escapes[i][0][0])) {
            t->literal = slice_str(escapes[i][1]);
            return true;
        }
    }
    return lexical_take(io_text, '{') && slice_find(*io_text, '}') < io_text->n &&
           read_macro(piece_cut(io_text, '}'), letters, t);
}

static bool read_to_last(struct slice text, const char *letters, struct token *last)
{
    *last = (struct token){0};
    while (text.n > 0) {
        if (!token_take(&text, letters, last)) {
            return false;
        }
    }
    return true;
}

bool spf_macro_string_valid(struct slice text)
{
    struct token last;
    return read_to_last(text, ALL_LETTERS, &last);
}

/* "." toplabel: letters, digits and inner hyphens, but not digits alone. */
static bool ends_in_top_label(struct slice text)
{
    size_t at = text.n;
    bool numeric = true;
    for (; at > 0 && lexical_is_plain(text.p[at - 1], "-"); at--) {
        numeric = numeric && lexical_is_digit(text.p[at - 1]);
    }
    return !numeric && at > 0 && text.p[at - 1] == '.' && text.p[at] != '-' && text.p[text.n - 1] != '-';
}

bool spf_macro_domain_valid(struct slice text)
{
    struct token last;
    return read_to_last(text, NAME_LETTERS, &last) && (last.expands || ends_in_top_label(last.literal));
}

bool spf_macro_wants_client_name(struct slice text)
{
    struct token t = {0};
    bool more = slice_find(text, '%') < text.n;
    while (more && t.letter != 'p') {
        more = token_take(&text, ALL_LETTERS, &t);
    }
    return more;
}

/* --- values --- */

static void put_slice(struct msg_text *to, struct slice s)
{
    size_t n = size_min(s.n, to->cap - to->n);
    if (n > 0) {
        memcpy(to->b + to->n, s.p, n);
    }
    to->n += n;
    to->cut |= n < s.n;
}

static void put_readable_address(struct msg_text *to, const struct ip *ip)
{
    char text[INET6_ADDRSTRLEN];
    put_slice(to, slice_str(inet_ntop(ip->v6 ? AF_INET6 : AF_INET, ip->bytes, text, sizeof(text))));
}

/* IPv6 has a dot between any two of its 32 digits. */
static void put_dotted_address(struct msg_text *to, const struct ip *ip)
{
    if (!ip->v6) {
        put_readable_address(to, ip);
        return;
    }
    for (size_t i = 0; i < sizeof(ip->bytes); i++) {
        const char digits[] = {hex_upper(ip->bytes[i] >> 4), '.', hex_upper(ip->bytes[i]), '.'};
        put_slice(to, slice_make(digits, sizeof(digits)));
    }
    to->n--;
}

static void put_time(struct msg_text *to)
{
    char text[24];
    snprintf(text, sizeof(text), "%" PRId64, clock_wall_s(clock_system()));
    put_slice(to, slice_str(text));
}

static const char *plain_value(uint8_t letter, const struct spf_macro_values *v)
{
    switch (letter) {
    case 'o':
        return v->sender_domain;
    case 'd':
        return v->domain;
    case 'h':
        return v->helo;
    case 'p':
        return v->client_name;
    case 'v':
        return v->ip.v6 ? "ip6" : "in-addr";
    default: /* 'r', the receiver, which need not name itself */
        return "unknown";
    }
}

static void put_value(struct msg_text *to, uint8_t letter, const struct spf_macro_values *v)
{
    switch (letter) {
    case 's':
        put_slice(to, v->local_part);
        msg_text_add(to, '@');
        put_slice(to, slice_str(v->sender_domain));
        break;
    case 'l':
        put_slice(to, v->local_part);
        break;
    case 'i':
        put_dotted_address(to, &v->ip);
        break;
    case 'c':
        put_readable_address(to, &v->ip);
        break;
    case 't':
        put_time(to);
        break;
    default:
        put_slice(to, slice_str(plain_value(letter, v)));
    }
}

/* --- expansion --- */

static bool is_delimiter(const struct token *t, uint8_t c)
{
    if (t->delimiters.n == 0) {
        return c == '.';
    }
    return slice_find(t->delimiters, c) < t->delimiters.n;
}

static void reverse_bytes(uint8_t *b, size_t n)
{
    for (size_t i = 0; i < n / 2; i++) {
        uint8_t c = b[i];
        b[i] = b[n - 1 - i];
        b[n - 1 - i] = c;
    }
}

/* Turns the whole value round, and then each part back. */
static void reverse_parts(struct msg_text *value, const struct token *t)
{
    size_t from = 0;
    reverse_bytes(value->b, value->n);
    for (size_t i = 0; i <= value->n; i++) {
        if (i == value->n || is_delimiter(t, value->b[i])) {
            reverse_bytes(value->b + from, i - from);
            from = i + 1;
        }
    }
}

static struct slice last_parts(struct slice value, const struct token *t)
{
    uint64_t parts = 0;
    for (size_t at = value.n; at > 0; at--) {
        if (is_delimiter(t, value.p[at - 1]) && ++parts == t->parts) {
            return slice_sub(value, at, value.n);
        }
    }
    return value;
}

static void put_parts(struct msg_text *to, struct slice parts, const struct token *t)
{
    for (size_t i = 0; i < parts.n; i++) {
        uint8_t c = parts.p[i];
        if (is_delimiter(t, c)) {
            msg_text_add(to, '.');
        } else if (t->escaped && !lexical_is_plain(c, "-._~")) {
            const char code[] = {'%', hex_upper(c >> 4), hex_upper(c)};
            put_slice(to, slice_make(code, sizeof(code)));
        } else {
            msg_text_add(to, c);
        }
    }
}

static bool put_macro(struct msg_text *to, const struct token *t, const struct spf_macro_values *v)
{
    uint8_t memory[VALUE_BYTES_MAX];
    struct msg_text value = {.b = memory, .cap = sizeof(memory)};
    put_value(&value, t->letter, v);
    if (t->reversed) {
        reverse_parts(&value, t);
    }
    put_parts(to, last_parts(msg_text_slice(&value), t), t);
    return !value.cut && utf8_is_ascii(msg_text_slice(&value));
}

static enum err expand_into(struct msg_text *to, struct slice text, const struct spf_macro_values *v)
{
    struct token t;
    if (text.n > TEXT_BYTES_MAX) {
        return ERR_INVAL;
    }
    while (text.n > 0) {
        if (!token_take(&text, ALL_LETTERS, &t) || (t.letter != 0 && !put_macro(to, &t, v))) {
            return ERR_INVAL;
        }
        put_slice(to, t.literal);
    }
    return OK;
}

static enum err keep_text(struct slice text, struct arena *arena, const char **out)
{
    const char *copy = arena_slice_str(arena, text);
    TRY_ALLOC(copy);
    *out = copy;
    return OK;
}

enum err spf_macro_name(struct slice text, const struct spf_macro_values *v, struct arena *arena, const char **out)
{
    uint8_t memory[TEXT_BYTES_MAX];
    struct msg_text expanded = {.b = memory, .cap = sizeof(memory)};
    TRY(expand_into(&expanded, text, v));
    if (expanded.cut) {
        return ERR_INVAL;
    }
    struct slice name = lexical_without_final_dot(msg_text_slice(&expanded));
    while (name.n > DNS_NAME_BYTES_MAX) {
        (void)piece_cut(&name, '.');
    }
    return keep_text(name, arena, out);
}

enum err spf_macro_explanation(struct slice text, const struct spf_macro_values *v, struct arena *arena,
                               const char **out)
{
    uint8_t memory[EXPLANATION_BYTES_MAX];
    struct msg_text line = {.b = memory, .cap = sizeof(memory)};
    TRY(expand_into(&line, text, v));
    for (size_t i = 0; i < line.n; i++) {
        if (memory[i] < ' ' || lexical_is_in(memory[i], "\"\\()\x7f")) {
            memory[i] = '?';
        }
    }
    return keep_text(msg_text_slice(&line), arena, out);
}
