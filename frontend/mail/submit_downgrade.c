#include "frontend/mail/submit_downgrade.h"

#include "frontend/mail/downgrade.h"
#include "frontend/net/fiber.h"
#include "proto/base/scope.h"
#include "proto/message/fold.h"
#include "proto/message/utf8.h"

static struct slice return_path_of(const struct held *mail)
{
    struct slice header = buf_slice(&mail->header);
    return slice_sub(header, 0, slice_istarts_with(header, "Return-Path:") ? slice_find(header, '\n') + 1 : 0);
}

enum err submit_downgrade_needed(const struct held *mail, bool *out)
{
    SCOPED_BUF(room, HELD_PIECE_BYTES);
    struct slice piece = slice_make(NULL, 0);
    size_t column = 0;
    bool needed = false;
    for (uint64_t at = return_path_of(mail).n; !needed && at < held_bytes(mail); at += piece.n) {
        TRY(held_read(mail, at, &room, &piece));
        needed = !utf8_is_ascii(piece) || msg_has_long_line(piece, &column);
        fiber_breathe();
    }
    *out = needed;
    return OK;
}

static enum err write_held(void *held, struct slice bytes)
{
    struct slice body;
    return held_write(held, bytes, &body);
}

static enum err feed_held(struct downgrade *d, const struct held *mail)
{
    SCOPED_BUF(room, HELD_PIECE_BYTES);
    struct slice piece = slice_make(NULL, 0);
    for (uint64_t at = return_path_of(mail).n; at < held_bytes(mail); at += piece.n) {
        TRY(held_read(mail, at, &room, &piece));
        TRY(downgrade_feed(d, piece));
        fiber_breathe();
    }
    return downgrade_finish(d);
}

enum err submit_downgrade(const struct held *mail, bool utf8, struct held *io)
{
    const struct downgrade_config config = {
        .write = write_held, .user = io, .place = io->body.place, .utf8 = utf8, .keep_signed = true};
    struct downgrade *d;
    TRY(write_held(io, return_path_of(mail)));
    TRY(downgrade_new(&config, &d));
    enum err e = feed_held(d, mail);
    downgrade_free(d);
    return e;
}
