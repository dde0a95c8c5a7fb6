#include "frontend/smtp/message/smtp_binary.h"

#include "proto/base/scope.h"

enum err smtp_binary_init(struct smtp_binary *b, enum smtp_bare policy)
{
    *b = (struct smtp_binary){.lines = {.policy = policy, .chunked = true}};
    return msg_binary_new(&b->parts);
}

void smtp_binary_fini(struct smtp_binary *b)
{
    msg_binary_free(b->parts);
    b->parts = NULL;
}

static struct smtp_status status_after(const struct smtp_binary *b, enum err err)
{
    if (smtp_dot_refuses(&b->lines)) {
        return smtp_status_of_bare();
    }
    if (err == ERR_LIMIT) {
        return (struct smtp_status){
            554, "5.6.5", "binary message cannot be converted: a header is too large, or parts are nested too deeply"};
    }
    return smtp_status_of(err, false);
}

static enum err convert_piece(struct smtp_binary *b, struct slice in, struct buf *out)
{
    SCOPED_BUF(encoded, SMTP_BINARY_OUT_BYTES_MAX);
    size_t used = 0;
    TRY(msg_binary_feed(b->parts, in, &encoded));
    return smtp_dot_feed(&b->lines, buf_slice(&encoded), out, &used);
}

static enum err convert_rest(struct smtp_binary *b, struct buf *out)
{
    SCOPED_BUF(encoded, SMTP_BINARY_OUT_BYTES_MAX);
    size_t used = 0;
    TRY(msg_binary_finish(b->parts, &encoded));
    TRY(smtp_dot_feed(&b->lines, buf_slice(&encoded), out, &used));
    return smtp_dot_finish(&b->lines, out);
}

struct smtp_status smtp_binary_feed(struct smtp_binary *b, struct slice in, struct buf *out)
{
    return status_after(b, convert_piece(b, in, out));
}

struct smtp_status smtp_binary_finish(struct smtp_binary *b, struct buf *out)
{
    return status_after(b, convert_rest(b, out));
}
