/* The domain is the one that our own parser finds. Every other "@" in From, also in encoded words, is a risk that
 * another parser finds a second one. If all of them lead to the same domain, the field may be as sloppy as real mail
 * is. If not, it must be one mailbox in faultless syntax, so that all parsers know the others for a part of the name.
 * Or it must end in a plain address, and then the domains of all other readings are listed.
 */
#include "frontend/verify/dmarc/dmarc_author.h"

#include "frontend/dns/endpoint.h"
#include "frontend/verify/lexical.h"
#include "frontend/verify/yield.h"
#include "proto/base/scope.h"
#include "proto/message/address.h"
#include "proto/message/message.h"
#include "proto/message/utf8.h"

#define FROM_BYTES_MAX 2048
#define DECODED_BYTES_MAX (8 * FROM_BYTES_MAX)
#define PART_BYTES_MAX 512 /* ENVELOPE cuts longer ones */

#define SPACES " \t\r\n"
#define SPECIALS "()<>[]:;@\\,\"" /* of RFC 5322, 3.2.3, without the dot */

static enum err ambiguous(const char **out_why, const char *why)
{
    *out_why = why;
    return ERR_HERE(ERR_PROTOCOL);
}

static size_t count_of(struct slice text, uint8_t c)
{
    size_t n = 0;
    for (size_t i = 0; i < text.n; i++) {
        n += text.p[i] == c;
    }
    return n;
}

/* Where the first encoded word may begin, or text.n. */
static size_t find_word(struct slice text)
{
    size_t at = 0;
    while (at < text.n && !(text.p[at] == '=' && at + 1 < text.n && text.p[at + 1] == '?')) {
        at++;
    }
    return at;
}

static struct slice take_up_to(struct slice *io_text, const char *stops)
{
    size_t n = 0;
    while (n < io_text->n && !lexical_is_in(io_text->p[n], stops)) {
        n++;
    }
    struct slice front = slice_sub(*io_text, 0, n);
    *io_text = slice_sub(*io_text, n, io_text->n);
    return front;
}

static struct slice lex_rest(const struct msg_lex *l)
{
    return slice_make(l->p, (size_t)(l->end - l->p));
}

static struct slice after_comments(struct slice text)
{
    struct msg_lex l = msg_lex_make(text);
    msg_lex_skip_cfws(&l);
    return lex_rest(&l);
}

/* --- the field --- */

/* Programs differ on whether a NUL ends the text, and on whether a CR or an LF alone ends a line. */
static bool has_plain_lines(struct slice header)
{
    if (slice_find(header, '\0') < header.n) {
        return false;
    }
    while (header.n > 0) {
        size_t lf = slice_find(header, '\n');
        if (lf == header.n || slice_find(header, '\r') + 1 != lf) {
            return false;
        }
        header = slice_sub(header, lf + 1, header.n);
        yield_in_text(header.n, lf + 1);
    }
    return true;
}

/* A lenient program may take a line that is no field for From: the name is folded, or has odd bytes around it. */
static bool resembles_from(struct slice line)
{
    while (line.n > 0 && !lexical_is_letter(line.p[0])) {
        line = slice_sub(line, 1, line.n);
    }
    return slice_istarts_with(line, "from");
}

/* Some programs end the header at a line that is no field, and others join it to the field before. So such a line is
 * harmless only with another field between From and it. Without From, programs show Sender or Return-Path. */
static enum err find_from(struct slice header, struct slice *out, const char **out_why)
{
    struct slice name;
    struct slice value;
    struct slice line;
    struct slice from = {0};
    bool passed = false;
    while (msg_header_next(&header, &name, &value, &line)) {
        yield_in_text(header.n, line.n);
        if ((name.n == 0 || !utf8_is_ascii(name)) && (!passed || resembles_from(line))) {
            return ambiguous(out_why, "a line of the header is no field");
        }
        if (!slice_ieq_str(name, "From")) {
            passed = from.p != NULL;
        } else if (from.p != NULL) {
            return ambiguous(out_why, "several From fields");
        } else if (line.p[name.n] != ':' || value.n > FROM_BYTES_MAX) {
            return ambiguous(out_why, "malformed From field");
        } else {
            from = value;
        }
    }
    if (from.p == NULL) {
        return ambiguous(out_why, "no From field");
    }
    *out = from;
    return OK;
}

/* --- as ENVELOPE reads it --- */

/* The host that all addresses share, as it is written. It stays empty if none has one. */
static enum err read_host(struct slice value, struct msg_text *host, const char **out_why)
{
    uint8_t memory[MSG_ADDRESS_TEXTS * PART_BYTES_MAX];
    struct msg_address a;
    struct msg_lex l = msg_lex_make(value);
    msg_address_init(&a, memory, PART_BYTES_MAX);
    while (msg_address_next(&l, &a)) {
        if (!a.has_at) {
            continue;
        }
        if (a.host.n == 0 || a.host.cut || a.mailbox.cut || find_word(msg_text_slice(&a.mailbox)) < a.mailbox.n) {
            return ambiguous(out_why, "malformed address in From");
        }
        if (host->n > 0 && !slice_ieq(msg_text_slice(host), msg_text_slice(&a.host))) {
            return ambiguous(out_why, "several domains in From");
        }
        memcpy(host->b, a.host.b, a.host.n);
        host->n = a.host.n;
    }
    return OK;
}

/* --- sloppy, but with one domain --- */

/* The host, and nothing behind it that a parser could join to it. */
static bool begins_with_host(struct slice text, struct slice host)
{
    if (!slice_ieq(slice_sub(text, 0, host.n), host)) {
        return false;
    }
    text = slice_sub(text, host.n, text.n);
    if (text.n > 0 && lexical_is_in(text.p[0], "\"')]")) {
        text = slice_sub(text, 1, text.n);
    }
    text = after_comments(text);
    return text.n == 0 || lexical_is_in(text.p[0], "<>,;");
}

/* "Team @ Example <" has no dot, and so no domain. */
static bool begins_with_end_of_name(struct slice text)
{
    (void)lexical_take_plain(&text, SPACES "-_&!'");
    return lexical_take(&text, '<');
}

static bool has_no_other_domain(struct slice text, struct slice host)
{
    for (size_t at = slice_find(text, '@'); at < text.n; at = slice_find(text, '@')) {
        text = slice_sub(text, at + 1, text.n);
        if (host.n == 0 || !(begins_with_host(text, host) || begins_with_end_of_name(text))) {
            return false;
        }
    }
    return true;
}

/* --- faultless, with any name --- */

/* Skips atoms, dots, quoted strings and comments. One that is not closed takes all of the text. */
static struct slice after_name(struct slice text)
{
    struct msg_text nowhere = {0};
    for (;;) {
        (void)take_up_to(&text, SPECIALS);
        struct msg_lex l = msg_lex_make(text);
        if (text.n > 0 && text.p[0] == '"') {
            msg_lex_quoted(&l, &nowhere);
        } else if (text.n > 0 && text.p[0] == '(') {
            msg_lex_comment(&l, NULL);
        } else {
            return text;
        }
        text = lex_rest(&l);
    }
}

/* dot-atom "@" dot-atom */
static bool take_plain_address(struct slice *io_text)
{
    return take_up_to(io_text, SPECIALS SPACES).n > 0 && lexical_take(io_text, '@') &&
           take_up_to(io_text, SPECIALS SPACES).n > 0;
}

/* ( addr-spec / [ phrase ] "<" addr-spec ">" ) [CFWS] */
static bool is_one_mailbox(struct slice value)
{
    struct slice rest = after_name(value);
    if (lexical_take(&rest, '<')) {
        return take_plain_address(&rest) && lexical_take(&rest, '>') && after_comments(rest).n == 0;
    }
    rest = slice_trim(value);
    return take_plain_address(&rest) && after_comments(rest).n == 0;
}

/* A quote or a parenthesis inside an encoded word counts for some parsers, and not for others. */
static bool words_hide_no_syntax(struct slice text)
{
    for (size_t at = find_word(text); at < text.n; at = find_word(text)) {
        text = slice_sub(text, at, text.n);
        struct slice word = take_up_to(&text, SPACES "\"()<>\\");
        if (count_of(word, '?') % 4 != 0 || word.p[word.n - 1] != '=') {
            return false;
        }
    }
    return true;
}

/* Some programs show the name only up to a NUL or a line end. */
static bool has_line_end(struct slice decoded)
{
    return count_of(decoded, '\0') + count_of(decoded, '\r') + count_of(decoded, '\n') > 0;
}

/* Some programs decode first and parse then. */
static bool decoding_adds_no_syntax(struct slice value, struct slice decoded)
{
    return count_of(decoded, '<') == count_of(value, '<') && !has_line_end(decoded);
}

static enum err check_other_readings(struct slice value, struct slice host, const char **out_why)
{
    SCOPED_BUF(decoded, DECODED_BYTES_MAX);
    bool has_words = find_word(value) < value.n;
    if (has_words) {
        TRY(msg_header_decode(value, &decoded));
    }
    if (has_no_other_domain(value, host) && has_no_other_domain(buf_slice(&decoded), host)) {
        return OK;
    }
    if (is_one_mailbox(value) &&
        (!has_words || (words_hide_no_syntax(value) && decoding_adds_no_syntax(value, buf_slice(&decoded))))) {
        return OK;
    }
    return ambiguous(out_why, "From can be read in several ways");
}

/* --- sloppy, with other domains in the name --- */

struct readings {
    struct arena *arena;
    const char *author;
    struct dmarc_others others;
};

/* name "<" dot-atom "@" dot-atom [FWS] ">" [CFWS] */
static bool split_last_address(struct slice value, struct slice *out_name, struct slice *out_host)
{
    const uint8_t *open = memrchr(value.p, '<', value.n);
    if (open == NULL) {
        return false;
    }
    *out_name = slice_sub(value, 0, (size_t)(open - value.p));
    struct slice rest = slice_trim(slice_sub(value, out_name->n + 1, value.n));
    struct slice local = take_up_to(&rest, SPECIALS SPACES);
    if (local.n == 0 || find_word(local) < local.n || !lexical_take(&rest, '@')) {
        return false;
    }
    *out_host = take_up_to(&rest, SPECIALS SPACES);
    rest = slice_trim(rest);
    return lexical_take(&rest, '>') && slice_find(rest, '@') == rest.n && find_word(rest) == rest.n &&
           after_comments(rest).n == 0;
}

/* A single label is a word of the name, as in "Ann @ Home". ERR_INVAL: the text has a dot, but is no domain. */
static enum err add_reading(struct readings *r, struct slice text)
{
    SCOPED_ARENA(scratch, 2 * PART_BYTES_MAX);
    const char *domain;
    if (utf8_is_ascii(text) && slice_find(lexical_without_final_dot(text), '.') + 1 >= text.n) {
        return OK;
    }
    TRY(lexical_domain(text, &scratch, &domain));
    bool known = strchr(domain, '.') == NULL || strcmp(domain, r->author) == 0;
    for (uint32_t i = 0; i < r->others.n; i++) {
        known = known || strcmp(domain, r->others.list[i]) == 0;
    }
    if (known) {
        return OK;
    }
    if (r->others.n == DMARC_OTHERS_MAX) {
        return ERR_LIMIT;
    }
    r->others.list[r->others.n] = arena_strdup(r->arena, domain);
    return r->others.list[r->others.n++] == NULL ? ERR_NOMEM : OK;
}

/* Lenient parsers join the words behind an "@", so "Jobs@Shop.Test Careers" does not name shop.test. Beyond the first
 * word only letters and digits count, and not what a reader could overlook. */
static void join_words(struct slice text, const char *stops, struct msg_text *out)
{
    bool first = true;
    for (text = after_comments(text); text.n > 0 && !lexical_is_in(text.p[0], stops) && out->n < out->cap;) {
        uint8_t c = text.p[0];
        bool joins = lexical_is_plain(c, "-._") || (first && c >= 0x80);
        if (joins) {
            out->b[out->n++] = c;
        }
        first = first && joins;
        text = c == '(' ? after_comments(text) : slice_sub(text, 1, text.n);
    }
    while (out->n > 0 && lexical_is_in(out->b[out->n - 1], "-._")) {
        out->n--;
    }
}

static enum err add_readings_of_name(struct readings *r, struct slice name, const char *stops)
{
    for (size_t at = slice_find(name, '@'); at < name.n; at = slice_find(name, '@')) {
        uint8_t memory[PART_BYTES_MAX];
        struct msg_text joined = {.b = memory, .cap = sizeof(memory)};
        name = slice_sub(name, at + 1, name.n);
        join_words(name, stops, &joined);
        TRY(add_reading(r, msg_text_slice(&joined)));
    }
    return OK;
}

/* A host that is no domain has been looked at as a part of the name. */
static enum err add_readings_of_envelope(struct readings *r, struct slice value)
{
    uint8_t memory[MSG_ADDRESS_TEXTS * PART_BYTES_MAX];
    struct msg_address a;
    struct msg_lex l = msg_lex_make(value);
    msg_address_init(&a, memory, PART_BYTES_MAX);
    while (msg_address_next(&l, &a)) {
        enum err e = add_reading(r, msg_text_slice(&a.host));
        if (e != ERR_INVAL) {
            TRY(e);
        }
    }
    return OK;
}

/* Brackets inside an encoded word are text, so the words behind them count. */
static enum err add_all_readings(struct readings *r, struct slice value, struct slice name)
{
    SCOPED_BUF(decoded, DECODED_BYTES_MAX);
    TRY(add_readings_of_envelope(r, value));
    TRY(add_readings_of_name(r, name, "<>,;@"));
    if (find_word(name) == name.n) {
        return OK;
    }
    TRY(msg_header_decode(slice_trim(name), &decoded));
    if (has_line_end(buf_slice(&decoded))) {
        return ERR_INVAL;
    }
    return add_readings_of_name(r, buf_slice(&decoded), "<,;@");
}

/* ERR_PROTOCOL: the field has readings that cannot be listed. */
static enum err read_lenient(struct slice value, struct arena *arena, const char **out_domain, struct dmarc_others *out)
{
    struct readings r = {.arena = arena};
    struct slice name, host;
    if (!split_last_address(value, &name, &host)) {
        return ERR_HERE(ERR_PROTOCOL);
    }
    enum err e = lexical_domain(host, arena, &r.author);
    if (e == OK) {
        e = add_all_readings(&r, value, name);
    }
    if (e != OK) {
        return e == ERR_NOMEM ? e : ERR_HERE(ERR_PROTOCOL);
    }
    *out_domain = r.author;
    *out = r.others;
    return OK;
}

/* --- the domain --- */

/* "[192.0.2.1]", "[IPv6:2001:db8::1]" */
static bool is_address_literal(struct slice host)
{
    struct ip ip;
    if (!lexical_take(&host, '[') || slice_find(host, ']') + 1 != host.n) {
        return false;
    }
    size_t tag_bytes = slice_istarts_with(host, "IPv6:") ? strlen("IPv6:") : 0;
    return ip_parse(slice_sub(host, tag_bytes, host.n - 1), &ip) == OK;
}

static enum err read_certain(struct slice value, struct arena *arena, const char **out_domain, const char **out_why)
{
    uint8_t memory[PART_BYTES_MAX];
    struct msg_text host = {.b = memory, .cap = sizeof(memory)};
    TRY(read_host(value, &host, out_why));
    TRY(check_other_readings(value, msg_text_slice(&host), out_why));
    if (host.n == 0 || is_address_literal(msg_text_slice(&host))) {
        return ERR_NOTFOUND;
    }
    enum err e = lexical_domain(msg_text_slice(&host), arena, out_domain);
    if (e == ERR_INVAL) {
        return ambiguous(out_why, "malformed domain in From");
    }
    return e;
}

enum err dmarc_author(struct slice header, struct arena *arena, const char **out_domain,
                      struct dmarc_others *out_others, const char **out_why)
{
    struct slice value;
    if (!has_plain_lines(header)) {
        return ambiguous(out_why, "NUL or bare CR or LF in the header");
    }
    TRY(find_from(header, &value, out_why));
    enum err e = read_certain(value, arena, out_domain, out_why);
    if (e == ERR_PROTOCOL) {
        return read_lenient(value, arena, out_domain, out_others);
    }
    return e;
}
