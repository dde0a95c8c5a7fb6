#include "frontend/imap_syntax/response_frame.h"

#include "proto/base/piece.h"

void response_frame_init(struct response_frame *f, enum response_syntax syntax, uint64_t literal_bytes_max)
{
    *f = (struct response_frame){.syntax = syntax, .literal_bytes_max = literal_bytes_max};
    imap_frame_init(&f->frame, RESPONSE_LINES_BYTES_MAX);
}

void response_frame_fini(struct response_frame *f)
{
    imap_frame_fini(&f->frame);
}

struct slice response_frame_text(const struct response_frame *f)
{
    return buf_slice(&f->frame.text);
}

/* Servers repeat a folder's name in such a text, and its owner has chosen that name. */
static bool ends_in_free_text(const struct response_frame *f)
{
    struct slice text = response_frame_text(f);
    if (f->syntax != RESPONSE_IMAP) {
        return f->syntax == RESPONSE_POP3;
    }
    return slice_eq_str(piece_cut(&text, ' '), "+") || slice_iamong(piece_cut(&text, ' '), "OK NO BAD BYE PREAUTH ");
}

static enum err literal_announced(struct response_frame *f)
{
    if (f->frame.literals == 1 && ends_in_free_text(f)) {
        struct slice line = response_frame_text(f);
        while (line.p[line.n - 1] != '}') {
            line.n--;
        }
        buf_truncate(&f->frame.text, line.n);
        f->complete = true;
        return OK;
    }
    if (f->frame.literal_bytes > f->literal_bytes_max - f->literal_bytes) {
        return ERR_LIMIT;
    }
    f->literal_bytes += f->frame.literal_bytes;
    imap_frame_widen(&f->frame, f->literal_bytes);
    imap_frame_accept(&f->frame);
    return OK;
}

enum err response_frame_feed(struct response_frame *f, struct slice in, size_t *out_consumed)
{
    size_t at = 0;
    if (f->complete) {
        imap_frame_next(&f->frame);
        f->literal_bytes = 0;
        f->complete = false;
    }
    while (at < in.n && !f->complete) {
        size_t n;
        enum imap_frame_status status;
        TRY(imap_frame_feed(&f->frame, slice_sub(in, at, in.n), &n, &status));
        at += n;
        f->complete = status == IMAP_FRAME_DONE;
        if (status == IMAP_FRAME_LITERAL) {
            TRY(literal_announced(f));
        } else if (!f->complete && f->frame.text.len >= f->frame.text.limit_bytes) {
            return ERR_LIMIT;
        }
    }
    *out_consumed = at;
    return OK;
}
