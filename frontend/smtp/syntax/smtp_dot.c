#include "frontend/smtp/syntax/smtp_dot.h"

#include "proto/base/scope.h"

/* Output of one feed; room was reserved for the worst case. */
struct writer {
    uint8_t *p;
    size_t n;
};

static void dot_put(struct writer *w, uint8_t c)
{
    w->p[w->n++] = c;
}

static bool dot_normalizes(const struct smtp_dot *d)
{
    return d->policy == SMTP_BARE_NORMALIZE || d->policy == SMTP_BARE_NORMALIZE_TEXT;
}

static void next_line_begin(struct smtp_dot *d)
{
    d->state = d->binary && !d->in_line ? SMTP_DOT_OCTETS : SMTP_DOT_LINE_START;
    d->in_line = false;
}

static void put_bare_lf(struct smtp_dot *d, struct writer *w)
{
    d->bare = true;
    if (d->policy == SMTP_BARE_KEEP) {
        dot_put(w, '\r');
    }
    dot_put(w, '\n');
    if (d->chunked) {
        next_line_begin(d);
    } else {
        d->state = SMTP_DOT_TEXT; /* in DATA only CRLF begins a line */
    }
}

/* The CR that was pending turned out to stand alone. */
static void put_bare_cr(struct smtp_dot *d, struct writer *w)
{
    d->bare = true;
    d->in_line = d->in_line || !dot_normalizes(d); /* a line of CRs is repaired to an empty one */
    dot_put(w, '\r');
}

static void text_byte(struct smtp_dot *d, struct writer *w, uint8_t c)
{
    if (c == '\r') {
        d->state = SMTP_DOT_CR;
    } else if (c == '\n') {
        put_bare_lf(d, w);
    } else {
        dot_put(w, c);
        d->in_line = true;
        d->state = SMTP_DOT_TEXT;
    }
}

static void after_cr(struct smtp_dot *d, struct writer *w, uint8_t c)
{
    if (c == '\n') {
        dot_put(w, '\r');
        dot_put(w, '\n');
        next_line_begin(d);
        return;
    }
    put_bare_cr(d, w);
    text_byte(d, w, c);
}

/* Inside a line, up to the next CR or LF. */
static size_t copy_to_line_end(struct writer *w, struct slice in)
{
    size_t lf = slice_find(in, '\n');
    size_t n = slice_find(slice_sub(in, 0, lf), '\r');
    memcpy(w->p + w->n, in.p, n);
    w->n += n;
    return n;
}

typedef uint8_t bytes16 __attribute__((vector_size(16)));

/* Looks at 16 bytes, each with the byte behind it: CR and LF come only as a pair, and no dot follows them. */
static bool is_plain(const uint8_t *p)
{
    bytes16 here;
    bytes16 next;
    uint64_t halves[2];
    memcpy(&here, p, sizeof(here));
    memcpy(&next, p + 1, sizeof(next));
    const bytes16 faults = (bytes16)(((here == '\r') ^ (next == '\n')) | ((here == '\n') & (next == '.')));
    memcpy(halves, &faults, sizeof(halves));
    return (halves[0] | halves[1]) == 0;
}

/* From inside a line to the inside of a later one, over all that dot_step would leave as it is. */
static size_t copy_plain_lines(struct writer *w, struct slice in)
{
    size_t n = 0;
    if (in.p[0] == '\n') {
        return 0;
    }
    while (in.n - n > sizeof(bytes16) && is_plain(in.p + n)) {
        n += sizeof(bytes16);
    }
    while (n > 0 && (in.p[n - 1] == '\r' || in.p[n - 1] == '\n')) {
        n--;
    }
    memcpy(w->p + w->n, in.p, n);
    w->n += n;
    return n;
}

static void dot_step(struct smtp_dot *d, struct writer *w, uint8_t c)
{
    switch (d->state) {
    case SMTP_DOT_LINE_START:
        if (c == '.' && !d->chunked) {
            d->state = SMTP_DOT_DOT;
        } else {
            text_byte(d, w, c);
        }
        return;
    case SMTP_DOT_DOT: /* the dot itself is gone, unless it was the whole line */
        if (c == '\r') {
            d->state = SMTP_DOT_DOT_CR;
        } else {
            text_byte(d, w, c);
        }
        return;
    case SMTP_DOT_DOT_CR:
        if (c == '\n') {
            d->state = SMTP_DOT_END;
            return;
        }
        put_bare_cr(d, w);
        text_byte(d, w, c);
        return;
    case SMTP_DOT_TEXT:
        text_byte(d, w, c);
        return;
    case SMTP_DOT_CR:
        after_cr(d, w, c);
        return;
    case SMTP_DOT_OCTETS:
    case SMTP_DOT_END:
        return;
    }
}

/* Stops at the end of the data, and at the beginning of a binary body. */
static enum err lines_feed(struct smtp_dot *d, struct slice in, struct buf *out, size_t *out_consumed)
{
    struct writer w = {NULL, 0};
    TRY(buf_reserve(out, 2 * in.n + 2, &w.p));
    size_t at = 0;
    while (at < in.n && d->state != SMTP_DOT_END && d->state != SMTP_DOT_OCTETS) {
        if (d->state == SMTP_DOT_TEXT && !d->binary) { /* which has to see the header's end */
            at += copy_plain_lines(&w, slice_sub(in, at, in.n));
        }
        if (d->state == SMTP_DOT_TEXT) {
            at += copy_to_line_end(&w, slice_sub(in, at, in.n));
            if (at == in.n) {
                break;
            }
        }
        dot_step(d, &w, in.p[at++]);
    }
    buf_commit(out, w.n);
    *out_consumed = at;
    return OK;
}

/* Repairs the line ends in `out` from an offset on. Nothing is copied until the message has had a faulty one. */
static enum err lines_normalize(struct smtp_dot *d, struct buf *out, size_t from)
{
    const struct slice lines = slice_sub(buf_slice(out), from, out->len);
    if (d->policy == SMTP_BARE_NORMALIZE_TEXT && slice_find(lines, 0) < lines.n) {
        d->has_nul = true;
    }
    if (!d->bare) {
        smtp_line_ends_skip(&d->line_ends, lines);
        return OK;
    }
    SCOPED_BUF(faulty, lines.n);
    TRY(buf_append_slice(&faulty, lines));
    buf_truncate(out, from);
    TRY(smtp_line_ends_feed(&d->line_ends, buf_slice(&faulty), out));
    if (smtp_dot_ended(d)) {
        return smtp_line_ends_finish(&d->line_ends, out);
    }
    return OK;
}

enum err smtp_dot_feed(struct smtp_dot *d, struct slice in, struct buf *out, size_t *out_consumed)
{
    const size_t before = out->len;
    size_t used = 0;
    TRY(lines_feed(d, in, out, &used));
    if (dot_normalizes(d)) {
        TRY(lines_normalize(d, out, before));
    }
    if (d->state == SMTP_DOT_OCTETS) {
        TRY(buf_append_slice(out, slice_sub(in, used, in.n)));
        used = in.n;
    }
    *out_consumed = used;
    return OK;
}

enum err smtp_dot_finish(struct smtp_dot *d, struct buf *out)
{
    size_t used = 0;
    if (d->state != SMTP_DOT_LINE_START && d->state != SMTP_DOT_OCTETS) {
        TRY(smtp_dot_feed(d, slice_str("\r\n"), out, &used));
    }
    d->state = SMTP_DOT_END;
    if (d->bare && dot_normalizes(d)) {
        return smtp_line_ends_finish(&d->line_ends, out);
    }
    return OK;
}
