#include "frontend/verify/dkim/dkim_body.h"

#include "proto/base/minmax.h"

#define LANES 16

typedef uint8_t lanes __attribute__((vector_size(LANES)));
typedef uint64_t halves __attribute__((vector_size(LANES)));

void dkim_body_init(struct dkim_body *b, enum dkim_form form, enum dkim_lines lines)
{
    *b = (struct dkim_body){.form = form, .lines = lines};
    SHA256_Init(&b->sha);
}

static void hash_bytes(struct dkim_body *b, const void *p, size_t n)
{
    SHA256_Update(&b->sha, p, n);
    b->bytes += n;
}

static void hash_text(struct dkim_body *b, struct slice text)
{
    static const char ends[] = "\r\n\r\n\r\n\r\n\r\n\r\n\r\n\r\n\r\n\r\n\r\n\r\n\r\n\r\n\r\n\r\n";
    while (b->line_ends > 0) {
        size_t n = (size_t)u64_min(b->line_ends, strlen(ends) / 2);
        hash_bytes(b, ends, 2 * n);
        b->line_ends -= n;
    }
    if (b->space) {
        hash_bytes(b, " ", 1);
    }
    b->space = false;
    hash_bytes(b, text.p, text.n);
}

static void defer_line_end(struct dkim_body *b)
{
    b->space = false;
    b->line_ends++;
}

/* A CR or LF that is no part of a CRLF. */
static void take_lone(struct dkim_body *b, uint8_t c)
{
    if (b->lines == DKIM_LINES_ANY) {
        defer_line_end(b);
    } else {
        hash_text(b, slice_make(&c, 1));
    }
}

static bool is_text(const struct dkim_body *b, uint8_t c)
{
    return c != '\r' && c != '\n' && (b->form == DKIM_SIMPLE || (c != ' ' && c != '\t'));
}

/* Has 0xff for each of sixteen bytes that may need a change: a tab, a space before more white space, and half a CRLF
 * (or the byte before it). Reads one byte more. */
static halves suspects_at(const uint8_t *p)
{
    lanes here;
    lanes next;
    memcpy(&here, p, LANES);
    memcpy(&next, p + 1, LANES);
    return (halves)((here == '\t') | ((here == ' ') & (next <= ' ')) | ((here == '\r') ^ (next == '\n')));
}

/* How many bytes at the beginning need no change. Near the end of the slice it stops at any white space. */
static size_t plain_bytes(struct slice s)
{
    size_t n = 0;
    for (; n + LANES < s.n; n += LANES) {
        halves found = suspects_at(s.p + n);
        if (found[0] != 0) {
            return n + (size_t)__builtin_ctzll(found[0]) / 8;
        }
        if (found[1] != 0) {
            return n + 8 + (size_t)__builtin_ctzll(found[1]) / 8;
        }
    }
    while (n < s.n && s.p[n] > ' ') {
        n++;
    }
    return n;
}

/* The first byte, which is text, and what follows that is canonical as it stands. That is mostly many lines. */
static struct slice canonical_run(const struct dkim_body *b, struct slice s)
{
    size_t n = s.n;
    if (b->form == DKIM_RELAXED || b->lines == DKIM_LINES_ANY) {
        n = size_max(plain_bytes(s), 1);
    }
    while (!is_text(b, s.p[n - 1])) {
        n--;
    }
    return slice_make(s.p, n);
}

/* Returns how many bytes it has taken. */
static size_t take_next(struct dkim_body *b, struct slice s)
{
    uint8_t c = s.p[0];
    bool after_cr = b->after_cr;
    b->after_cr = c == '\r';
    if (after_cr && c == '\n') {
        defer_line_end(b);
        return 1;
    }
    if (after_cr) {
        take_lone(b, '\r');
    }
    if (is_text(b, c)) {
        struct slice run = canonical_run(b, s);
        hash_text(b, run);
        return run.n;
    }
    if (c == '\n') {
        take_lone(b, c);
    } else if (c != '\r') {
        b->space = true;
    }
    return 1;
}

void dkim_body_write(struct dkim_body *b, struct slice bytes)
{
    for (size_t at = 0; at < bytes.n;) {
        at += take_next(b, slice_make(bytes.p + at, bytes.n - at));
    }
}

void dkim_body_finish(struct dkim_body *b)
{
    if (b->after_cr) {
        take_lone(b, '\r');
    }
    if (b->bytes > 0 || b->form == DKIM_SIMPLE) {
        hash_bytes(b, "\r\n", 2);
    }
    SHA256_Final(b->hash, &b->sha);
}
