#include "frontend/imap_syntax/imap_frame.h"

#include "proto/base/bytes.h"
#include "proto/base/minmax.h"

void imap_frame_init(struct imap_frame *f, size_t text_bytes_max)
{
    memset(f, 0, sizeof(*f));
    buf_init(&f->text, 0);
    imap_frame_limit(f, text_bytes_max);
}

void imap_frame_limit(struct imap_frame *f, size_t text_bytes_max)
{
    /* Room for the line end, so that a command of exactly the limit passes. */
    f->text.limit_bytes = text_bytes_max + 2;
    f->usual_limit_bytes = f->text.limit_bytes;
}

void imap_frame_widen(struct imap_frame *f, size_t extra_bytes)
{
    f->text.limit_bytes = f->usual_limit_bytes + extra_bytes;
}

void imap_frame_fini(struct imap_frame *f)
{
    buf_fini(&f->text);
}

bool imap_literal_header(struct slice line, uint64_t *out_bytes, bool *out_sync)
{
    if (line.n < 3 || line.p[line.n - 1] != '}') {
        return false;
    }
    size_t end = line.n - 1;
    bool sync = line.p[end - 1] != '+';
    end -= sync ? 0 : 1;
    size_t first = end;
    while (first > 0 && line.p[first - 1] >= '0' && line.p[first - 1] <= '9') {
        first--;
    }
    uint64_t bytes;
    if (first == end || first == 0 || line.p[first - 1] != '{' ||
        slice_u64(slice_sub(line, first, end), &bytes) != OK) {
        return false;
    }
    *out_bytes = bytes;
    *out_sync = sync;
    return true;
}

/* The last bytes of a line tell what follows it. */
static void tail_put(struct imap_frame *f, const uint8_t *p, size_t n)
{
    if (n >= IMAP_FRAME_TAIL_BYTES) {
        memcpy(f->tail, p + n - IMAP_FRAME_TAIL_BYTES, IMAP_FRAME_TAIL_BYTES);
        f->tail_n = IMAP_FRAME_TAIL_BYTES;
        return;
    }
    size_t keep = f->tail_n + n > IMAP_FRAME_TAIL_BYTES ? IMAP_FRAME_TAIL_BYTES - n : f->tail_n;
    memmove(f->tail, f->tail + f->tail_n - keep, keep);
    memcpy(f->tail + keep, p, n);
    f->tail_n = keep + n;
}

static enum err frame_keep(struct imap_frame *f, const uint8_t *p, size_t n)
{
    if (f->cut || f->silent) {
        return OK;
    }
    size_t room = f->text.limit_bytes - f->text.len;
    f->cut = n > room; /* the beginning is kept, as the tag is in it */
    return buf_append(&f->text, p, size_min(n, room));
}

static enum err feed_literal(struct imap_frame *f, struct slice in, size_t *out_n)
{
    size_t n = size_min(in.n, f->left);
    TRY(frame_keep(f, in.p, n));
    f->left -= n;
    *out_n = n;
    return OK;
}

/* "+}" behind more digits than the tail holds, or than a size has. Bytes follow, and nobody knows how many. */
static bool is_endless_literal(struct slice tail)
{
    size_t digits = 0;
    if (tail.n < 2 || tail.p[tail.n - 2] != '+' || tail.p[tail.n - 1] != '}') {
        return false;
    }
    while (digits < tail.n - 2 && tail.p[tail.n - 3 - digits] >= '0' && tail.p[tail.n - 3 - digits] <= '9') {
        digits++;
    }
    return digits >= U64_DEC_BYTES_MAX;
}

static bool ends_in_literal(struct imap_frame *f, struct slice tail)
{
    if (!is_endless_literal(tail)) {
        return imap_literal_header(tail, &f->literal_bytes, &f->literal_sync);
    }
    f->literal_bytes = UINT64_MAX;
    f->literal_sync = false;
    return true;
}

/* A line ended: a literal follows, or the command is complete. */
static enum imap_frame_status line_end(struct imap_frame *f)
{
    struct slice tail = slice_make(f->tail, f->tail_n);
    while (tail.n > 0 && (tail.p[tail.n - 1] == '\n' || tail.p[tail.n - 1] == '\r')) {
        tail.n--;
    }
    const size_t line_end_bytes = f->tail_n - tail.n; /* a CR that ends a literal is not among them */
    f->tail_n = 0;
    if (ends_in_literal(f, tail)) {
        f->literals++;
        if (!f->cut && !f->silent) {
            f->announced = true;
            return IMAP_FRAME_LITERAL;
        }
        if (!f->literal_sync) {
            f->left = f->literal_bytes;
            return IMAP_FRAME_MORE;
        }
    }
    if (f->silent) {
        imap_frame_next(f);
        return IMAP_FRAME_MORE;
    }
    if (f->cut) {
        return IMAP_FRAME_TOO_LONG;
    }
    buf_truncate(&f->text, f->text.len - line_end_bytes);
    return IMAP_FRAME_DONE;
}

static enum err feed_line(struct imap_frame *f, struct slice in, size_t *out_n, enum imap_frame_status *out_status)
{
    size_t lf = slice_find(in, '\n');
    size_t n = size_min(lf + 1, in.n);
    TRY(frame_keep(f, in.p, n));
    tail_put(f, in.p, n);
    if (lf < in.n) {
        *out_status = line_end(f);
    }
    *out_n = n;
    return OK;
}

enum err imap_frame_feed(struct imap_frame *f, struct slice in, size_t *out_consumed,
                         enum imap_frame_status *out_status)
{
    size_t at = 0;
    enum imap_frame_status status = IMAP_FRAME_MORE;
    while (at < in.n && status == IMAP_FRAME_MORE) {
        struct slice rest = slice_sub(in, at, in.n);
        size_t n;
        if (f->left > 0) {
            TRY(feed_literal(f, rest, &n));
        } else {
            TRY(feed_line(f, rest, &n, &status));
        }
        at += n;
    }
    *out_consumed = at;
    *out_status = status;
    return OK;
}

void imap_frame_accept(struct imap_frame *f)
{
    f->announced = false;
    f->left = f->literal_bytes;
}

void imap_frame_refuse(struct imap_frame *f)
{
    if (f->literal_sync) {
        imap_frame_next(f); /* a client that was told NO sends neither the literal nor the rest */
        return;
    }
    f->left = f->literal_bytes;
    f->announced = false;
    f->silent = true;
    buf_fini(&f->text);
}

void imap_frame_detach(struct imap_frame *f)
{
    imap_frame_next(f);
}

void imap_frame_next(struct imap_frame *f)
{
    buf_fini(&f->text);
    f->text.limit_bytes = f->usual_limit_bytes;
    f->announced = false;
    f->literals = 0;
    f->left = 0;
    f->cut = false;
    f->silent = false;
    f->tail_n = 0;
}

bool imap_frame_idle(const struct imap_frame *f)
{
    return f->text.len == 0 && f->left == 0 && !f->cut && !f->silent;
}
