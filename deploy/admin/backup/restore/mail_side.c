#include "deploy/admin/backup/restore/mail_side.h"

#include "proto/base/scope.h"
#include "storage/mailbox/pb.h"
#include "storage/method/method.h"
#include "storage/method/node_info.h"

#define REPLY_BYTES_MAX ((size_t)1 << 20)

/* So a page of messages leaves out the content that the backup lacks. */
static bool never_repairs(void *ctx, struct shard_id shard)
{
    (void)ctx;
    (void)shard;
    return false;
}

static enum err saved_run(const struct mail_side *s, struct method_call call, struct slice packed, struct buf *attach)
{
    static const struct node_info node = {.is_repairing = never_repairs};
    struct read_context rc = {
        .txn = s->saved, .node = &node, .shard = s->shard, .deadline_ms = UINT64_MAX, .arena = s->arena};
    rc.archive = &s->archive->reader;
    memcpy(rc.prefix, s->prefix, sizeof(rc.prefix));
    SCOPED_BUF(meta, REPLY_BYTES_MAX);
    SCOPED_BUF(ignored, REPLY_BYTES_MAX);
    TRY(storage_method_run(&rc, call.method, packed, &meta, attach == NULL ? &ignored : attach));
    return pb_unpack_reply(call, buf_slice(&meta), s->arena);
}

/* A bucket's error must not pass for damage of the backup. */
static enum err saved_call(const struct mail_side *s, struct method_call call, struct slice packed, struct buf *attach)
{
    enum err e;
    buf_reset(s->archive_why);
    while ((e = saved_run(s, call, packed, attach)) == ERR_COLD) {
        e = archive_window_fetch(s->archive, s->archive_why);
        if (e != OK && e != ERR_COLD) {
            return ERR_UNAVAILABLE;
        }
        TRY(e);
    }
    return e;
}

enum err mail_side_call(const struct mail_side *s, struct method_call call, struct slice body, struct buf *attach)
{
    if (attach != NULL) {
        buf_reset(attach);
    }
    if (s->saved == NULL) {
        const struct verb_exchange x = {.shard = s->shard,
                                        .account = s->account,
                                        .call = call,
                                        .attach = body,
                                        .out_attach = attach,
                                        .needs = s->encoder != NULL ? FEATURE_PACKED : FEATURE_NONE};
        arena_reset(&s->verb->arena);
        return verb_exchange(s->verb, &x);
    }
    size_t n = protobuf_c_message_get_packed_size(call.request);
    uint8_t *packed = arena_alloc(s->arena, n + 1);
    TRY_ALLOC(packed);
    protobuf_c_message_pack(call.request, packed);
    return saved_call(s, call, slice_make(packed, n), attach);
}
