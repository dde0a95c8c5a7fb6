/* ReadShardSize: how large the shard's accounts are, where to cut them for a split, and how far a split is. */
#include "storage/mailbox/shard_size.h"
#include "proto/schema/growth.pb-c.h"
#include "storage/method/read.h"

#define PARTS_MAX 4096

static enum err shard_size_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                               struct buf *attach)
{
    const Pb__ReadShardSize *req = (const Pb__ReadShardSize *)(const void *)request;
    const struct store s = method_store(rc);
    Pb__ReadShardSizeResult answer = PB__READ_SHARD_SIZE_RESULT__INIT;
    struct shard_size size;
    struct shard_remaining remaining;
    (void)attach;
    if (req->n_parts > PARTS_MAX) {
        return ERR_LIMIT;
    }
    answer.n_lasts = req->n_parts;
    answer.lasts = arena_calloc(rc->arena, req->n_parts + 1, sizeof(*answer.lasts));
    TRY_ALLOC(answer.lasts);
    TRY(shard_size_get(&s, &size));
    TRY(shard_size_cut(&s, size.largest, req->parts, req->n_parts, answer.lasts));
    answer.bytes = size.bytes;
    answer.accounts = size.accounts;
    answer.largest = size.largest.v;
    answer.largest_bytes = size.largest_bytes;
    if (req->split != NULL) {
        TRY(shard_size_remaining(&s, req->split->first, req->split->last, req->split->stays, &remaining));
        answer.left = remaining.movable;
    } else {
        TRY(shard_size_remaining(&s, 1, UINT64_MAX, 0, &remaining));
    }
    answer.n_left_behind = remaining.n_left_behind;
    answer.left_behind = remaining.left_behind;
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(shard_size) = {
    .method = METHOD_SHARD_SIZE,
    .run = shard_size_run,
};
