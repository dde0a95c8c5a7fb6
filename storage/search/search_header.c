#include "proto/message/utf8.h"
#include "storage/mailbox/content.h"
#include "storage/search/search_internal.h"
#include "storage/search/search_text.h"

/* A longer value is decoded in pieces that end at white space, so that hostile headers cost no memory. */
#define PIECE_BYTES ((size_t)16 * 1024)
/* A value up to this size that is plain text is casemapped on the stack. */
#define PLAIN_BYTES 512

enum err search_read(const struct search *s, const struct search_message *m, uint32_t off, uint32_t n, struct buf *out)
{
    if (off > email_bytes(m->email) || n > email_bytes(m->email) - off) {
        return ERR_HERE(ERR_CORRUPT); /* the record names bytes past the message's end */
    }
    return content_read(s->store, m->email, off, n, out);
}

enum err search_map(struct search *s, struct msg_canon *canon, struct slice utf8)
{
    buf_reset(&s->canonical);
    TRY(msg_canon_feed(canon, utf8, &s->canonical));
    return msg_casemap(buf_slice(&s->canonical), &s->mapped);
}

enum err search_map_last(struct search *s, struct msg_canon *canon, struct slice utf8)
{
    buf_reset(&s->canonical);
    TRY(msg_canon_finish(canon, utf8, &s->canonical));
    return msg_casemap(buf_slice(&s->canonical), &s->mapped);
}

bool search_value_is_plain(struct slice value)
{
    return slice_find(value, '?') == value.n && utf8_is_ascii(value);
}

static size_t piece_bytes(struct slice value)
{
    size_t n = PIECE_BYTES;
    if (value.n <= n) {
        return value.n;
    }
    while (n > PIECE_BYTES / 2 && value.p[n] != ' ' && value.p[n] != '\t') {
        n--;
    }
    if (n == PIECE_BYTES / 2) {
        return PIECE_BYTES;
    }
    return n;
}

enum err search_value_text(struct search *s, struct slice value, enum err (*put)(void *ctx, struct slice utf8),
                           void *ctx)
{
    while (value.n > 0) {
        size_t n = piece_bytes(value);
        struct slice text = slice_sub(value, 0, n);
        if (!search_value_is_plain(text)) {
            buf_reset(&s->decoded);
            TRY(msg_header_decode(text, &s->decoded));
            text = buf_slice(&s->decoded);
        }
        TRY(put(ctx, text));
        value = slice_sub(value, n, value.n);
    }
    return OK;
}

/* Printable US-ASCII without encoded words and with single spaces is compared in upper case. False for other text. */
static bool plain_text(struct slice value, uint8_t *upper)
{
    uint8_t before = 0;
    for (size_t i = 0; i < value.n; i++) {
        uint8_t c = value.p[i];
        if ((c >= 0x80) | (c < ' ') | ((c == '?') & (before == '=')) | ((c == ' ') & (before == ' '))) {
            return false;
        }
        before = c;
        upper[i] = ascii_upper(c);
    }
    return true;
}

static bool is_special(uint8_t c)
{
    return c == '(' || c == ')' || c == '<' || c == '>' || c == ':' || c == ';' || c == '[' || c == ']' || c == '\t';
}

/* The same as msg_addresses_text for plain text with addresses of the usual forms only: a@b, <a@b>, name <a@b> and
 * "name" <a@b>. False for other text. */
static bool plain_addresses(struct slice value, uint8_t *s, size_t *out_n)
{
    size_t n = 0;
    size_t start = 0; /* of the address in s */
    bool quoted = false;
    bool spaced = false;
    bool at = false;
    bool host = false;
    bool angle = false;
    for (size_t i = 0; i < value.n; i++) {
        uint8_t c = value.p[i];
        if (c == '\\' || (c == ' ' && quoted && n > 0 && s[n - 1] == ' ')) {
            return false;
        }
        if (c == '"' && !at && !angle) {
            quoted = !quoted;
        } else if (quoted) {
            s[n++] = c;
        } else if (c == '"' || (c == '@' && at) || (c == ',' && !host)) {
            return false;
        } else if (c == ',') {
            s[n++] = ',';
            s[n++] = ' ';
            start = n;
            spaced = at = host = angle = false;
        } else if (c == ' ' && n == start) {
            continue;
        } else if (c == '<' && !angle && !at && (n == start || s[n - 1] == ' ')) {
            angle = true;
            spaced = false;
        } else if (c == '>' && (!angle || (i + 1 < value.n && value.p[i + 1] != ','))) {
            return false;
        } else if (c != '>') {
            spaced = spaced || c == ' ';
            host = at;
            at = at || c == '@';
            if (is_special(c) || (spaced && (at || angle)) || (c == ' ' && s[n - 1] == ' ')) {
                return false;
            }
            s[n++] = c;
        }
    }
    *out_n = n;
    return !quoted && host;
}

/* Appends the text of a plain value. *out_plain is false for any other. */
static enum err put_plain(struct slice value, bool address, struct buf *out, bool *out_plain)
{
    uint8_t upper[PLAIN_BYTES];
    uint8_t addresses[2 * PLAIN_BYTES]; /* a comma may get a space */
    size_t n = value.n;
    *out_plain = value.n <= PLAIN_BYTES && plain_text(value, upper) &&
                 (!address || plain_addresses(slice_make(upper, value.n), addresses, &n));
    if (!*out_plain) {
        return OK;
    }
    return buf_append(out, address ? addresses : upper, n);
}

struct field_text {
    struct search *s;
    struct msg_canon canon;
    bool address;
    enum err (*added)(void *ctx);
    void *ctx;
};

/* Text has been added to search.mapped behind `before`. */
static enum err piece_added(struct field_text *f, size_t before)
{
    struct buf *mapped = &f->s->mapped;
    if (f->address && mapped->len > before) {
        buf_truncate(mapped, before + search_drop_quotes(mapped->base + mapped->off + before, mapped->len - before));
    }
    return f->added(f->ctx);
}

static enum err put_piece(void *ctx, struct slice utf8)
{
    struct field_text *f = ctx;
    size_t before = f->s->mapped.len;
    TRY(search_map(f->s, &f->canon, utf8));
    return piece_added(f, before);
}

enum err search_field_text(struct search *s, struct slice value, bool address, enum err (*added)(void *ctx), void *ctx)
{
    struct field_text f = {.s = s, .address = address, .added = added, .ctx = ctx};
    bool plain;
    TRY(put_plain(value, address, &s->mapped, &plain));
    if (plain) {
        return added(ctx);
    }
    if (address) {
        /* RFC 3501, 6.4.4: the addresses as in the ENVELOPE, without comments and with decoded names. */
        buf_reset(&s->raw);
        TRY(msg_addresses_text(value, &s->raw));
        value = buf_slice(&s->raw);
    }
    TRY(search_value_text(s, value, put_piece, &f));
    size_t before = s->mapped.len;
    TRY(search_map_last(s, &f.canon, slice_str("")));
    return piece_added(&f, before);
}

struct value_match {
    struct buf *mapped;
    struct slice needle;
    bool found;
};

/* Keeps the end of the piece: the needle may begin there. */
static enum err match_piece(void *ctx)
{
    struct value_match *v = ctx;
    v->found = v->found || search_contains(buf_slice(v->mapped), v->needle);
    if (v->mapped->len >= v->needle.n) {
        buf_consume(v->mapped, v->mapped->len - (v->needle.n - 1));
    }
    return OK;
}

static enum err value_contains(struct search *s, const struct search_key *k, struct slice value, bool *out)
{
    struct value_match v = {.mapped = &s->mapped, .needle = k->needle, .found = k->needle.n == 0};
    if (!v.found) {
        buf_reset(&s->mapped);
        TRY(search_field_text(s, value, k->op == PB__SEARCH_KEY__OP__ADDRESS, match_piece, &v));
    }
    *out = v.found;
    return OK;
}

static bool line_has_name(const uint8_t *p, size_t n, struct slice name)
{
    if (n <= name.n || ascii_lower(p[0]) != ascii_lower(name.p[0])) {
        return false;
    }
    uint8_t after = p[name.n];
    return (after == ':' || after == ' ' || after == '\t') && slice_ieq(slice_make(p, name.n), name);
}

/* Moves to the next line that begins with the name; false at the end of the block. msg_header_next would take every
 * field apart. */
static bool find_line(struct slice *io_rest, struct slice name)
{
    const uint8_t *p = io_rest->p;
    const uint8_t *end = p + io_rest->n;
    while (p < end && p[0] != '\n' && !(p[0] == '\r' && end - p > 1 && p[1] == '\n')) {
        if (line_has_name(p, (size_t)(end - p), name)) {
            *io_rest = slice_make(p, (size_t)(end - p));
            return true;
        }
        const uint8_t *lf = memchr(p, '\n', (size_t)(end - p));
        if (lf == NULL) {
            return false;
        }
        p = lf + 1;
    }
    return false;
}

bool search_field_next(struct slice *io_block, struct slice name, struct slice *out_value)
{
    struct slice field;
    struct slice line;
    while (find_line(io_block, name) && msg_header_next(io_block, &field, out_value, &line)) {
        if (slice_ieq(field, name)) {
            return true;
        }
    }
    return false;
}

enum err search_field(struct search *s, const struct search_key *k, struct slice block, bool *out)
{
    struct slice value;
    bool found = false;
    while (!found && search_field_next(&block, k->name, &value)) {
        TRY(value_contains(s, k, value, &found));
    }
    *out = found;
    return OK;
}

static enum err keep_piece(void *ctx)
{
    (void)ctx;
    return OK;
}

enum err search_field_texts(struct search *s, const struct search_key *k, struct slice block)
{
    const uint8_t end = SEARCH_TEXT_END;
    struct slice value;
    while (search_field_next(&block, k->name, &value)) {
        if (s->mapped.len + value.n > SEARCH_CACHE_VALUE_BYTES_MAX) {
            return ERR_LIMIT;
        }
        TRY(search_field_text(s, value, k->op == PB__SEARCH_KEY__OP__ADDRESS, keep_piece, NULL));
        TRY(buf_append(&s->mapped, &end, 1));
    }
    return OK;
}
