#include "proto/message/param.h"

#include <stdlib.h>

#include "proto/base/hex.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "proto/message/content.h"
#include "proto/message/message.h"

#define NAME_BYTES_MAX 128
/* The pieces of a parameter may come in any order. The value is scanned at most this often for the next piece. */
#define PASSES_MAX 4

/* An unquoted value may hold spaces where a mailer forgot the quotes: then everything up to ";" is the value. */
static void read_bare_value(struct msg_lex *l, struct msg_text *out)
{
    struct slice token = msg_lex_token(l);
    const uint8_t *from = token.p;
    struct msg_lex probe = *l;
    msg_lex_skip_cfws(&probe);
    if (token.n == 0 || (probe.p < probe.end && *probe.p != ';')) {
        l->p += slice_find(slice_make(l->p, (size_t)(l->end - l->p)), ';');
        token = msg_trim(slice_make(from, (size_t)(l->p - from)));
    } else {
        *l = probe;
    }
    for (size_t i = 0; i < token.n; i++) {
        if (token.p[i] != '\r' && token.p[i] != '\n') {
            msg_text_add(out, token.p[i]);
        }
    }
}

static void read_value(struct msg_lex *l, struct msg_text *out)
{
    msg_lex_skip_cfws(l);
    msg_text_clear(out);
    if (l->p == l->end) {
        return;
    }
    if (*l->p == '"') {
        msg_lex_quoted(l, out);
        return;
    }
    read_bare_value(l, out);
}

/* attribute "=", with comments around them. Other text is skipped as well, so that no comment is read twice. */
static bool read_name(struct msg_lex *l, struct slice *out_name)
{
    msg_lex_skip_cfws(l);
    struct slice name = msg_lex_token(l);
    msg_lex_skip_cfws(l);
    if (name.n == 0 || l->p == l->end || *l->p != '=') {
        return false;
    }
    l->p++;
    *out_name = name;
    return true;
}

/* Skips to the next parameter's value. */
static bool next_name(struct msg_lex *l, struct slice *out_name)
{
    /* Some mailers forget the ";". It is not needed where the meaning is clear. */
    bool found = l->p < l->end && read_name(l, out_name);
    while (!found && l->p < l->end) {
        const uint8_t *semicolon = memchr(l->p, ';', (size_t)(l->end - l->p));
        l->p = semicolon == NULL ? l->end : semicolon + 1;
        found = read_name(l, out_name);
    }
    return found;
}

/* A parameter's name taken apart (RFC 2231, 3 and 4): name, name*, name*N, name*N*. */
struct param_name {
    struct slice base;
    uint32_t piece;
    bool numbered;
    bool extended; /* the value has a charset, or percent-encoded octets */
};

static struct param_name take_apart(struct slice name)
{
    struct param_name p = {.base = name};
    size_t star = slice_find(name, '*');
    struct slice rest = slice_sub(name, star, name.n);
    p.extended = rest.n > 0 && rest.p[rest.n - 1] == '*';
    if (rest.n == 1) {
        p.base.n = star;
        return p;
    }
    size_t digits_end = rest.n;
    if (p.extended) {
        digits_end--;
    }
    for (size_t i = 1; i < digits_end; i++) {
        if (rest.p[i] < '0' || rest.p[i] > '9' || i > 5) {
            return (struct param_name){.base = name};
        }
        p.piece = p.piece * 10 + (uint32_t)(rest.p[i] - '0');
        p.numbered = true;
    }
    if (p.numbered) {
        p.base.n = star;
    }
    return p;
}

/* charset'language'value: gives where the value begins. */
static size_t skip_charset(const struct msg_text *t)
{
    size_t quotes = 0;
    for (size_t i = 0; i < t->n; i++) {
        if (t->b[i] == '\'' && ++quotes == 2) {
            return i + 1;
        }
    }
    return 0;
}

/* Adds the pieces from *io_next on that come in order; true when a later one was passed. */
static bool param_gather(struct slice params, struct slice name, struct msg_text *text, struct msg_text *value,
                         uint32_t *io_next)
{
    struct msg_lex l = msg_lex_make(params);
    struct slice found;
    bool later = false;
    while (next_name(&l, &found)) {
        struct param_name p = take_apart(found);
        bool mine = slice_ieq(p.base, name);
        read_value(&l, text);
        later = later || (mine && p.piece > *io_next);
        if (!mine || p.piece != *io_next) {
            continue;
        }
        size_t from = 0;
        if (p.extended && p.piece == 0) {
            from = skip_charset(text);
        }
        for (size_t i = from; i < text->n; i++) {
            msg_text_add(value, text->b[i]);
        }
        (*io_next)++;
    }
    return later;
}

bool msg_param_get(struct slice params, const char *name, struct msg_text *text, struct msg_text *out_value)
{
    uint32_t next = 0;
    uint32_t before = 0;
    msg_text_clear(out_value);
    for (int pass = 0; pass < PASSES_MAX; pass++) {
        if (!param_gather(params, slice_str(name), text, out_value, &next) || next == before) {
            break;
        }
        before = next;
    }
    return next > 0;
}

/* --- pieces in any order --- */

/* A piece of a value that was cut (name*0, name*1, ...). */
struct piece {
    struct slice name;
    struct param_name parts;
    const uint8_t *value; /* where it is written */
};

static int param_compare(const void *a, const void *b)
{
    const struct piece *x = a;
    const struct piece *y = b;
    struct slice xs = x->parts.base;
    struct slice ys = y->parts.base;
    for (size_t i = 0; i < xs.n && i < ys.n; i++) {
        int d = ascii_lower(xs.p[i]) - ascii_lower(ys.p[i]);
        if (d != 0) {
            return d;
        }
    }
    if (xs.n != ys.n) {
        return (xs.n > ys.n) - (xs.n < ys.n);
    }
    if (x->parts.piece != y->parts.piece) {
        return (x->parts.piece > y->parts.piece) - (x->parts.piece < y->parts.piece);
    }
    if (x->value < y->value) {
        return -1;
    }
    return 1;
}

/* --- writing --- */

struct pairs {
    struct msg_out *out;
    const uint8_t *end; /* of the field's value */
    struct msg_text *text;
    struct msg_text *joined;
    bool any;
};

static void write_pair(struct pairs *w, struct slice name, const char *suffix, const struct msg_text *value)
{
    struct msg_out *o = w->out;
    msg_out_u8(o, w->any ? ' ' : '(');
    w->any = true;
    if (*suffix == '\0') {
        msg_out_string(o, name, NAME_BYTES_MAX);
    } else {
        /* Tokens need no escapes, but may hold 8-bit, which only a literal can. */
        msg_text_clear(w->text);
        for (size_t i = 0; i < name.n; i++) {
            msg_text_add(w->text, name.p[i]);
        }
        msg_text_add(w->text, (uint8_t)*suffix);
        msg_out_text(o, w->text, NAME_BYTES_MAX);
    }
    msg_out_u8(o, ' ');
    msg_out_text(o, value, 2 * value->cap + 16);
}

static void read_piece(const struct pairs *w, const struct piece *p)
{
    struct msg_lex l = {p->value, w->end};
    read_value(&l, w->text);
}

/* attribute-char of RFC 2231, 7: what may stand in an extended value as it is. */
static bool is_attribute_char(uint8_t c)
{
    return c > ' ' && c < 127 && strchr("*'%()<>@,;:\\\"/[]?=", c) == NULL;
}

static void add_encoded(struct msg_text *to, const struct msg_text *from)
{
    for (size_t i = 0; i < from->n; i++) {
        uint8_t c = from->b[i];
        if (is_attribute_char(c)) {
            msg_text_add(to, c);
            continue;
        }
        msg_text_add(to, '%');
        msg_text_add(to, (uint8_t)hex_upper(c >> 4));
        msg_text_add(to, (uint8_t)hex_upper(c));
    }
}

/* RFC 2231, 6: the server joins continuations. If one piece is encoded, the whole is. */
static void write_joined(struct pairs *w, const struct piece *p, size_t n, bool extended)
{
    struct msg_text *joined = w->joined;
    msg_text_clear(joined);
    if (extended && !p[0].parts.extended) {
        msg_text_add(joined, '\'');
        msg_text_add(joined, '\'');
    }
    for (size_t i = 0; i < n; i++) {
        if (i > 0 && p[i].parts.piece == p[i - 1].parts.piece) {
            continue; /* of repeated pieces the first counts */
        }
        read_piece(w, &p[i]);
        joined->cut |= w->text->cut;
        if (extended && !p[i].parts.extended) {
            add_encoded(joined, w->text);
            continue;
        }
        for (size_t j = 0; j < w->text->n; j++) {
            msg_text_add(joined, w->text->b[j]);
        }
    }
    write_pair(w, p[0].parts.base, extended ? "*" : "", joined);
}

/* Writes the pieces of one name, which are sorted. If one is missing they are written as they are. */
static void write_pieces(struct pairs *w, const struct piece *p, size_t n)
{
    bool extended = false;
    bool whole = p[0].parts.piece == 0;
    for (size_t i = 0; i < n; i++) {
        extended = extended || p[i].parts.extended;
        whole = whole && (i == 0 || p[i].parts.piece - p[i - 1].parts.piece <= 1);
    }
    if (whole) {
        write_joined(w, p, n, extended);
        return;
    }
    for (size_t i = 0; i < n; i++) {
        read_piece(w, &p[i]);
        write_pair(w, p[i].name, "", w->text);
    }
}

static void write_all_pieces(struct pairs *w, struct buf *pieces)
{
    struct piece *p = (struct piece *)(void *)(pieces->base + pieces->off);
    size_t n = pieces->len / sizeof(*p);
    qsort(p, n, sizeof(*p), param_compare);
    for (size_t from = 0; from < n;) {
        size_t to = from + 1;
        while (to < n && slice_ieq(p[to].parts.base, p[from].parts.base)) {
            to++;
        }
        write_pieces(w, p + from, to - from);
        from = to;
    }
}

/* Plain parameters are written as they come. Pieces are kept until all have come. */
static enum err write_plain(struct pairs *w, struct slice params, struct buf *pieces)
{
    struct msg_lex l = msg_lex_make(params);
    struct slice name;
    while (next_name(&l, &name)) {
        struct piece p = {.name = name, .parts = take_apart(name), .value = l.p};
        read_value(&l, w->text);
        if (!p.parts.numbered) {
            write_pair(w, name, "", w->text);
            continue;
        }
        TRY(buf_append(pieces, &p, sizeof(p)));
    }
    return OK;
}

void msg_params_write(struct msg_out *o, struct slice params, bool default_charset, struct msg_text text[2])
{
    struct pairs w = {.out = o, .end = msg_lex_make(params).end, .text = text, .joined = text + 1};
    SCOPED_BUF(pieces, SIZE_MAX / 4);
    enum err e = write_plain(&w, params, &pieces);
    if (e == OK && pieces.len > 0) {
        write_all_pieces(&w, &pieces);
    }
    if (default_charset) {
        msg_text_clear(text);
        for (const char *c = "us-ascii"; *c != '\0'; c++) {
            msg_text_add(text, (uint8_t)*c);
        }
        write_pair(&w, slice_str("charset"), "", text);
    }
    msg_out_str(o, w.any ? ")" : "NIL");
    if (o->err == OK) {
        o->err = e;
    }
}

/* --- as text --- */

static void add_decoded(struct msg_text *to, const struct msg_text *from, size_t at, bool percent)
{
    for (; at < from->n; at++) {
        int octet = -1;
        if (percent && from->b[at] == '%') {
            octet = hex_octet(msg_text_slice(from), at + 1);
        }
        if (octet < 0) {
            msg_text_add(to, from->b[at]);
            continue;
        }
        msg_text_add(to, (uint8_t)octet);
        at += 2;
    }
}

static enum err find_pieces(struct slice params, struct slice name, struct msg_text *scratch, struct buf *pieces)
{
    struct msg_lex l = msg_lex_make(params);
    struct slice found;
    while (next_name(&l, &found)) {
        struct piece p = {.name = found, .parts = take_apart(found), .value = l.p};
        read_value(&l, scratch);
        if (slice_ieq(p.parts.base, name)) {
            TRY(buf_append(pieces, &p, sizeof(p)));
        }
    }
    return OK;
}

/* text: scratch and the value. The charset is what an extended value begins with; else it stays empty. */
static void decode_pieces(const struct piece *p, size_t n, const uint8_t *end, struct msg_text text[2],
                          char charset[MSG_CHARSET_BYTES])
{
    uint32_t next = 0;
    for (size_t i = 0; i < n && p[i].parts.piece <= next; i++) {
        /* If a parameter comes in both forms, the extended one says more. */
        bool again = i + 1 < n && p[i + 1].parts.piece == p[i].parts.piece && !p[i].parts.extended;
        if (again || p[i].parts.piece < next) {
            continue;
        }
        struct msg_lex l = {p[i].value, end};
        read_value(&l, text);
        size_t from = next == 0 && p[i].parts.extended ? skip_charset(text) : 0;
        size_t charset_n = from == 0 ? 0 : slice_find(msg_text_slice(text), '\'');
        for (size_t j = 0; j < charset_n && charset_n < MSG_CHARSET_BYTES; j++) {
            charset[j] = (char)ascii_lower(text->b[j]);
        }
        add_decoded(text + 1, text, from, p[i].parts.extended);
        next++;
    }
}

static void free_bytes(uint8_t **b)
{
    mem_free(*b);
}

static void free_decoder(struct msg_decoder **d)
{
    msg_decoder_free(*d);
}

enum err msg_param_text(struct slice value, const char *name, struct buf *out)
{
    struct slice params = slice_sub(value, slice_find(value, ';'), value.n);
    if (params.n == 0) {
        return OK;
    }
    SCOPED_BUF(pieces, SIZE_MAX / 4);
    SCOPED(free_bytes) uint8_t *b = mem_alloc(2 * params.n);
    SCOPED(free_decoder) struct msg_decoder *d = NULL;
    TRY_ALLOC(b);
    struct msg_text text[2] = {{.b = b, .cap = params.n}, {.b = b + params.n, .cap = params.n}};
    char charset[MSG_CHARSET_BYTES] = "";
    TRY(find_pieces(params, slice_str(name), text, &pieces));
    if (pieces.len == 0) {
        return OK;
    }
    struct piece *p = (struct piece *)(void *)(pieces.base + pieces.off);
    size_t n = pieces.len / sizeof(*p);
    qsort(p, n, sizeof(*p), param_compare);
    decode_pieces(p, n, params.p + params.n, text, charset);
    TRY(msg_decoder_new(MSG_ENC_8BIT, charset, &d));
    TRY(msg_decoder_feed(d, msg_text_slice(text + 1), out));
    return msg_decoder_finish(d, out);
}
