#include "proto/message/flowed.h"

#include "proto/base/minmax.h"

/* Mail may have megabytes of them in a row, and they are written at once. */
#define QUOTE_MARKS_MAX 1000
/* What earlier pieces have left to write: those marks, and the ends of two lines. */
#define PENDING_BYTES_MAX (QUOTE_MARKS_MAX + 8)

/* The functions that take `to` write there, and return the new end. */

/* flowed-line = quote [stuffing] *textchar SP CRLF. A line goes on with the paragraph if it is quoted as deeply. */
static uint8_t *flowed_line_begin(struct msg_flowed *f, bool stuffed, uint8_t *to)
{
    bool joins = f->soft && f->depth == f->paragraph;
    if (f->soft && !joins) {
        *to++ = '\r';
        *to++ = '\n';
    }
    if (f->depth > 0 && !joins) {
        size_t marks = u64_min(f->depth, QUOTE_MARKS_MAX);
        memset(to, '>', marks);
        to[marks] = ' ';
        to += marks + stuffed;
    }
    *f = (struct msg_flowed){.delsp = f->delsp, .in_text = true, .paragraph = f->depth};
    return to;
}

static uint8_t *flowed_put_pending(const struct msg_flowed *f, uint8_t *to)
{
    *to = ' ';
    to += f->pending_space;
    *to = '\r';
    return to + f->pending_cr;
}

static uint8_t *flowed_text(struct msg_flowed *f, struct slice text, uint8_t *to)
{
    for (size_t i = 0; i < text.n && f->text_bytes + i < 2 && text.p[i] == '-'; i++) {
        f->dashes++;
    }
    f->text_bytes += text.n;
    if (text.n == 0) {
        return to;
    }
    bool cr = text.p[text.n - 1] == '\r';
    text.n -= cr;
    if (text.n > 0 || f->pending_cr) {
        to = flowed_put_pending(f, to);
        f->pending_space = text.n > 0 && text.p[text.n - 1] == ' ';
        text.n -= f->pending_space;
    }
    f->pending_cr = cr;
    memcpy(to, text.p, text.n);
    return to + text.n;
}

/* The line "-- " before a signature is not flowed. */
static uint8_t *flowed_line_end(struct msg_flowed *f, uint8_t *to)
{
    f->in_text = false;
    f->soft = f->pending_space && !(f->dashes == 2 && f->text_bytes - f->pending_cr == strlen("-- "));
    if (f->soft) {
        *to = ' ';
        return to + !f->delsp;
    }
    to = flowed_put_pending(f, to);
    *to = '\n';
    return to + 1;
}

enum err msg_flowed_feed(struct msg_flowed *f, struct slice in, struct buf *out)
{
    uint8_t *start;
    TRY(buf_reserve(out, PENDING_BYTES_MAX + 2 * in.n, &start));
    uint8_t *to = start;
    while (in.n > 0) {
        size_t n = 1;
        if (f->in_text) {
            const uint8_t *lf = memchr(in.p, '\n', in.n);
            n += lf == NULL ? in.n : (size_t)(lf - in.p);
            to = flowed_text(f, slice_sub(in, 0, n - 1), to);
            if (n <= in.n) {
                to = flowed_line_end(f, to);
            }
        } else if (in.p[0] == '>') {
            f->depth++;
        } else {
            n = in.p[0] == ' ';
            to = flowed_line_begin(f, n == 1, to);
        }
        in = slice_sub(in, n, in.n);
    }
    buf_commit(out, (size_t)(to - start));
    return OK;
}

enum err msg_flowed_finish(struct msg_flowed *f, struct buf *out)
{
    uint8_t *start;
    TRY(buf_reserve(out, PENDING_BYTES_MAX, &start));
    uint8_t *to = start;
    if (!f->in_text) {
        to = flowed_line_begin(f, false, to);
    }
    buf_commit(out, (size_t)(flowed_put_pending(f, to) - start));
    return OK;
}
