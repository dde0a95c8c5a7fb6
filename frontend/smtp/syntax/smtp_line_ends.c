/* The input passes two steps. The first decides what each CR means, and the second what each LF in the header means. */
#include "frontend/smtp/syntax/smtp_line_ends.h"

/* The fewest CRs in a message whose lines end in CR: after a field, after the empty line, after a line of text, and
 * that of the CRLF which SMTP adds. */
#define CR_MESSAGE_CRS_MIN 4

/* One call. Space was reserved for the worst case. */
struct line_writer {
    struct smtp_line_ends *e;
    uint8_t *p;
    size_t n;
};

static struct slice lookahead_slice(const struct smtp_lookahead *l)
{
    return slice_make(l->bytes, l->n);
}

static void writer_put(struct line_writer *w, struct slice bytes)
{
    memcpy(w->p + w->n, bytes.p, bytes.n);
    w->n += bytes.n;
}

/* --- the second step: text and line ends --- */

/* Whether the text begins with a field name and its colon, or with the white space of a fold (RFC 5322, 2.2). */
static bool is_header_line(struct slice text)
{
    size_t n = 0;
    while (n < text.n && text.p[n] > ' ' && text.p[n] < 0x7f && text.p[n] != ':') {
        n++;
    }
    if (n == 0) {
        return text.p[0] == ' ' || text.p[0] == '\t';
    }
    while (n < text.n && (text.p[n] == ' ' || text.p[n] == '\t')) {
        n++;
    }
    return n < text.n && text.p[n] == ':';
}

/* Writes the lines that have waited, with `separator` between them. */
static void after_lf_write(struct line_writer *w, const char *separator)
{
    struct smtp_lookahead *lines = &w->e->after_lf;
    for (size_t i = 0; i < lines->n; i++) {
        writer_put(w, lines->bytes[i] == '\n' ? slice_str(separator) : slice_make(&lines->bytes[i], 1));
    }
    lines->n = 0;
    w->e->after_header_lf = false;
}

/* More of the message follows, so the text that has waited was not its body. */
static void fold_write(struct line_writer *w)
{
    if (w->e->fold_pending) {
        w->e->fold_pending = false;
        writer_put(w, slice_str(" "));
        after_lf_write(w, "\r\n ");
        writer_put(w, slice_str("\r\n"));
    }
}

static void line_put(struct line_writer *w, uint8_t c)
{
    struct smtp_line_ends *e = w->e;
    fold_write(w);
    e->line_has_text = true;
    if (!e->after_header_lf) {
        w->p[w->n++] = c;
        return;
    }
    e->after_lf.bytes[e->after_lf.n++] = c;
    if (e->after_lf.n >= SMTP_LINE_ENDS_LOOKAHEAD_BYTES - 1) { /* one byte stays free for a separator */
        after_lf_write(w, "\r\n");
    }
}

static void line_end_put(struct line_writer *w, bool bare_lf)
{
    struct smtp_line_ends *e = w->e;
    fold_write(w);
    const bool is_empty = !e->line_has_text;
    e->line_has_text = false;
    if (e->after_header_lf && !is_empty && !is_header_line(lookahead_slice(&e->after_lf))) {
        e->fold_pending = !bare_lf;
        if (bare_lf) {
            e->after_lf.bytes[e->after_lf.n++] = '\n';
        }
        return;
    }
    after_lf_write(w, "\r\n");
    writer_put(w, slice_str("\r\n"));
    e->in_body = e->in_body || is_empty;
    e->after_header_lf = bare_lf && !e->in_body;
}

/* --- the first step: CR --- */

static bool has_cr_line_ends(struct slice text)
{
    size_t crs = 0;
    bool has_empty_line = false;
    for (size_t i = 0; i < text.n; i++) {
        crs += text.p[i] == '\r';
        has_empty_line =
            has_empty_line || (i >= 2 && text.p[i - 2] == '\r' && text.p[i - 1] == '\r' && text.p[i] != '\r');
    }
    return has_empty_line && crs >= CR_MESSAGE_CRS_MIN;
}

static void after_cr_write(struct line_writer *w)
{
    struct smtp_lookahead *text = &w->e->after_cr;
    for (size_t i = 0; i < text->n; i++) {
        if (text->bytes[i] != '\r') {
            line_put(w, text->bytes[i]);
        } else if (w->e->cr_ends_lines) {
            line_end_put(w, false);
        } else {
            line_put(w, ' ');
        }
    }
    text->n = 0;
}

static void lf_take(struct line_writer *w)
{
    struct smtp_line_ends *e = w->e;
    const size_t with_crs = e->after_cr.n;
    e->cr_ends_lines = e->cr_ends_lines || has_cr_line_ends(lookahead_slice(&e->after_cr));
    while (e->after_cr.n > 0 && e->after_cr.bytes[e->after_cr.n - 1] == '\r') {
        e->after_cr.n--;
    }
    const bool bare_lf = e->after_cr.n == with_crs;
    after_cr_write(w);
    line_end_put(w, bare_lf);
    e->cr_ends_lines = false;
}

static void byte_take(struct line_writer *w, uint8_t c)
{
    struct smtp_line_ends *e = w->e;
    const bool ends_lf_cr = c == '\r' && !e->past_line_start;
    e->past_line_start = c != '\n';
    if (c == '\n') {
        lf_take(w);
    } else if (c != '\r' && e->after_cr.n == 0) {
        line_put(w, c);
    } else if (!ends_lf_cr) {
        e->after_cr.bytes[e->after_cr.n++] = c;
    }
    if (e->after_cr.n == SMTP_LINE_ENDS_LOOKAHEAD_BYTES) {
        e->cr_ends_lines = true;
        after_cr_write(w);
    }
}

/* Inside a line of the body, copies the text up to the next CR or LF at once. */
static size_t body_text_copy(struct line_writer *w, struct slice in)
{
    if (!w->e->in_body || !w->e->line_has_text || w->e->after_cr.n > 0) {
        return 0;
    }
    struct slice text = slice_sub(in, 0, SMTP_LINE_ENDS_LOOKAHEAD_BYTES);
    text.n = slice_find(text, '\n');
    text.n = slice_find(text, '\r');
    writer_put(w, text);
    return text.n;
}

void smtp_line_ends_skip(struct smtp_line_ends *e, struct slice in)
{
    if (in.n == 0) {
        return;
    }
    e->in_body = e->in_body || (!e->line_has_text && in.p[0] == '\r') || memmem(in.p, in.n, "\n\r", 2) != NULL;
    e->past_line_start = in.p[in.n - 1] != '\n';
    e->line_has_text = e->past_line_start;
}

enum err smtp_line_ends_feed(struct smtp_line_ends *e, struct slice in, struct buf *out)
{
    struct line_writer w = {.e = e};
    TRY(buf_reserve(out, SMTP_LINE_ENDS_OUT_BYTES(in.n), &w.p));
    for (size_t at = 0; at < in.n;) {
        byte_take(&w, in.p[at++]);
        at += body_text_copy(&w, slice_sub(in, at, in.n));
    }
    buf_commit(out, w.n);
    return OK;
}

enum err smtp_line_ends_finish(struct smtp_line_ends *e, struct buf *out)
{
    struct line_writer w = {.e = e};
    TRY(buf_reserve(out, SMTP_LINE_ENDS_OUT_BYTES(0), &w.p));
    after_lf_write(&w, "\r\n");
    if (e->fold_pending) {
        e->fold_pending = false;
        writer_put(&w, slice_str("\r\n"));
    }
    buf_commit(out, w.n);
    return OK;
}
