#include "proto/message/binary.h"

#include "proto/base/mem.h"
#include "proto/message/encode.h"
#include "proto/message/walk.h"

struct msg_binary {
    struct msg_walk *walk;
    struct buf *out; /* of the present call */
    bool encodes;    /* the text is the body of a binary leaf */
    struct msg_encoder encoder;
};

static enum err on_header(void *user, struct msg_entity *entity)
{
    struct msg_binary *b = user;
    if (entity->content.encoding != MSG_ENC_BINARY) {
        return buf_append_slice(b->out, entity->header);
    }
    b->encodes = entity->content.kind == MSG_PART_LEAF;
    b->encoder = (struct msg_encoder){.kind = MSG_ENCODE_BASE64};
    return msg_header_relabel(entity->header, b->encodes ? "base64" : "8bit", b->out);
}

static enum err on_long_header(void *user, struct slice beginning)
{
    (void)user;
    (void)beginning;
    return ERR_LIMIT;
}

static enum err on_text(void *user, struct slice bytes)
{
    struct msg_binary *b = user;
    if (b->encodes) {
        return msg_encoder_feed(&b->encoder, bytes, b->out);
    }
    return buf_append_slice(b->out, bytes);
}

static enum err on_delimiter(void *user, struct slice line)
{
    struct msg_binary *b = user;
    if (b->encodes) {
        TRY(msg_encoder_finish_part(&b->encoder, b->out));
    }
    b->encodes = false;
    return buf_append_slice(b->out, line);
}

enum err msg_binary_new(struct msg_binary **out)
{
    static const struct msg_walk_handler handler = {on_header, on_long_header, on_text, on_delimiter};
    struct msg_binary *b = mem_zalloc(sizeof(*b));
    if (b == NULL || msg_walk_new(&handler, b, &b->walk) != OK) {
        mem_free(b);
        return ERR_NOMEM;
    }
    *out = b;
    return OK;
}

void msg_binary_free(struct msg_binary *b)
{
    if (b != NULL) {
        msg_walk_free(b->walk);
        mem_free(b);
    }
}

size_t msg_binary_memory(const struct msg_binary *b)
{
    return sizeof(*b) + msg_walk_memory(b->walk);
}

enum err msg_binary_feed(struct msg_binary *b, struct slice in, struct buf *out)
{
    b->out = out;
    return msg_walk_feed(b->walk, in);
}

enum err msg_binary_finish(struct msg_binary *b, struct buf *out)
{
    b->out = out;
    TRY(msg_walk_finish(b->walk));
    if (b->encodes) {
        return msg_encoder_finish(&b->encoder, out);
    }
    return OK;
}
