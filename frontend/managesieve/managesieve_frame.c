#include "frontend/managesieve/managesieve_frame.h"

#include "proto/base/minmax.h"

void managesieve_frame_init(struct managesieve_frame *f)
{
    *f = (struct managesieve_frame){.state = MANAGESIEVE_LITERAL_STATE_NONE,
                                    .line_bytes_max = MANAGESIEVE_LINE_BYTES_MAX};
    buf_init(&f->text, MANAGESIEVE_LINE_BYTES_MAX);
}

void managesieve_frame_reset(struct managesieve_frame *f)
{
    buf_wipe(&f->text);
    managesieve_frame_init(f);
}

void managesieve_frame_widen(struct managesieve_frame *f, size_t line_bytes_max)
{
    f->line_bytes_max = line_bytes_max;
    f->text.limit_bytes = line_bytes_max + f->literal_bytes;
}

void managesieve_frame_refuse(struct managesieve_frame *f)
{
    buf_wipe(&f->text);
    f->refused = true;
}

/* A number that is too large stays too large, and does not wrap. */
static void literal_state_digit(struct managesieve_frame *f, uint8_t digit)
{
    if (f->number <= UINT32_MAX) {
        f->number = f->number * 10 + (uint64_t)(digit - '0');
    }
}

/* "{" number ["+"] "}" [CR] */
static enum managesieve_literal_state literal_state_follow(struct managesieve_frame *f, uint8_t c)
{
    enum managesieve_literal_state m = f->state;
    if (c == '{') {
        f->number = 0;
        return MANAGESIEVE_LITERAL_STATE_OPEN;
    }
    if (c >= '0' && c <= '9' && (m == MANAGESIEVE_LITERAL_STATE_OPEN || m == MANAGESIEVE_LITERAL_STATE_NUMBER)) {
        literal_state_digit(f, c);
        return MANAGESIEVE_LITERAL_STATE_NUMBER;
    }
    if (c == '+' && m == MANAGESIEVE_LITERAL_STATE_NUMBER) {
        return MANAGESIEVE_LITERAL_STATE_PLUS;
    }
    if (c == '}' && (m == MANAGESIEVE_LITERAL_STATE_NUMBER || m == MANAGESIEVE_LITERAL_STATE_PLUS)) {
        return MANAGESIEVE_LITERAL_STATE_CLOSED;
    }
    if (c == '\r' && m == MANAGESIEVE_LITERAL_STATE_CLOSED) {
        return MANAGESIEVE_LITERAL_STATE_CR;
    }
    return MANAGESIEVE_LITERAL_STATE_NONE;
}

static enum managesieve_frame_status frame_line_ends(struct managesieve_frame *f)
{
    if (f->state != MANAGESIEVE_LITERAL_STATE_CLOSED && f->state != MANAGESIEVE_LITERAL_STATE_CR) {
        return MANAGESIEVE_FRAME_DONE;
    }
    f->state = MANAGESIEVE_LITERAL_STATE_NONE;
    f->literal_left = f->number;
    f->literal_bytes += f->number;
    f->text.limit_bytes = f->line_bytes_max + f->literal_bytes;
    return MANAGESIEVE_FRAME_LITERAL;
}

static enum err frame_collect(struct managesieve_frame *f, struct slice bytes)
{
    if (f->refused) {
        return OK;
    }
    return buf_append_slice(&f->text, bytes);
}

static enum err frame_take_line(struct managesieve_frame *f, struct slice in, size_t *out_consumed,
                                enum managesieve_frame_status *out_status)
{
    size_t end = slice_find(in, '\n');
    struct slice piece = slice_sub(in, 0, end + 1);
    if (!f->refused && f->line_bytes + piece.n > f->line_bytes_max) {
        managesieve_frame_refuse(f);
        *out_consumed = 0;
        *out_status = MANAGESIEVE_FRAME_LONG;
        return OK;
    }
    TRY(frame_collect(f, piece));
    f->line_bytes += piece.n;
    for (size_t i = 0; i < end; i++) {
        f->state = literal_state_follow(f, in.p[i]);
    }
    *out_consumed = piece.n;
    *out_status = MANAGESIEVE_FRAME_MORE;
    if (end < in.n) {
        *out_status = frame_line_ends(f);
    }
    return OK;
}

enum err managesieve_frame_feed(struct managesieve_frame *f, struct slice in, size_t *out_consumed,
                                enum managesieve_frame_status *out_status)
{
    if (f->literal_left == 0) {
        return frame_take_line(f, in, out_consumed, out_status);
    }
    size_t n = size_min(in.n, f->literal_left);
    TRY(frame_collect(f, slice_sub(in, 0, n)));
    f->literal_left -= n;
    *out_consumed = n;
    *out_status = MANAGESIEVE_FRAME_MORE;
    return OK;
}
