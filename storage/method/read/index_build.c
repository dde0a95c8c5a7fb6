/* ReadIndexBuild: has this node's indexer catch up now, and says whether it is still at it. Nothing that is replicated
 * changes, so it is no write. Once no work is left: ERR_STALE, the node has forgotten the request over a restart;
 * ERR_NONEMPTY, an account or a shard was skipped. */
#include "storage/method/node_info.h"
#include "storage/method/read.h"

static enum err index_build_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                struct buf *attach)
{
    const Pb__ReadIndexBuild *req = (const Pb__ReadIndexBuild *)(const void *)request;
    Pb__ReadIndexBuildResult answer = PB__READ_INDEX_BUILD_RESULT__INIT;
    struct node_index_info info;
    (void)attach;
    if (rc->node == NULL || rc->node->index == NULL) {
        return ERR_UNSUPPORTED;
    }
    if (req->begin) {
        TRY(rc->node->index_build(rc->node->ctx, (struct shard_id){req->shard}, (struct account_id){req->account}));
    }
    rc->node->index(rc->node->ctx, &info);
    if (!info.building) {
        TRY(info.outcome);
    }
    answer.state = info.state;
    answer.building = info.building;
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(index_build) = {
    .method = METHOD_INDEX_BUILD,
    .local = true,
    .run = index_build_run,
};
