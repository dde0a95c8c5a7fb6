#include "frontend/mail/submit_downgrade.h"

#include "frontend/mail/downgrade.h"
#include "frontend/net/fiber.h"
#include "proto/base/scope.h"
#include "proto/message/fold.h"
#include "proto/message/utf8.h"

static struct slice return_path_of(const struct spooled_message *mail)
{
    struct slice header = buf_slice(&mail->header);
    return slice_sub(header, 0, slice_istarts_with(header, "Return-Path:") ? slice_find(header, '\n') + 1 : 0);
}

enum err submit_downgrade_needed(const struct spooled_message *mail, bool *out)
{
    SCOPED_BUF(scratch, SPOOLED_PIECE_BYTES);
    struct slice piece = slice_make(NULL, 0);
    size_t column = 0;
    bool needed = false;
    for (uint64_t at = return_path_of(mail).n; !needed && at < spooled_bytes(mail); at += piece.n) {
        TRY(spooled_read(mail, at, &scratch, &piece));
        needed = !utf8_is_ascii(piece) || msg_has_long_line(piece, &column);
        fiber_yield();
    }
    *out = needed;
    return OK;
}

static enum err feed_spooled(struct downgrade *d, const struct spooled_message *mail)
{
    SCOPED_BUF(scratch, SPOOLED_PIECE_BYTES);
    struct slice piece = slice_make(NULL, 0);
    for (uint64_t at = return_path_of(mail).n; at < spooled_bytes(mail); at += piece.n) {
        TRY(spooled_read(mail, at, &scratch, &piece));
        TRY(downgrade_feed(d, piece));
        fiber_yield();
    }
    return downgrade_finish(d);
}

enum err submit_downgrade(const struct spooled_message *mail, bool utf8, struct spooled_message *io)
{
    const struct downgrade_config config = {
        .write = spooled_append, .user = io, .place = io->body.place, .utf8 = utf8, .keep_signed = true};
    struct downgrade *d;
    TRY(spooled_append(io, return_path_of(mail)));
    TRY(downgrade_new(&config, &d));
    enum err e = feed_spooled(d, mail);
    downgrade_free(d);
    return e;
}
