/* ReadScrub: the damage in this node's store, and an operator's orders about it. None goes through a log: each node has
 * damage of its own. */
#include "storage/method/node_info.h"
#include "storage/method/read.h"

static enum err scrub_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                          struct buf *attach)
{
    Pb__ReadScrubResult answer = PB__READ_SCRUB_RESULT__INIT;
    (void)attach;
    if (rc->node == NULL || rc->node->scrub == NULL) {
        return ERR_UNSUPPORTED;
    }
    TRY(rc->node->scrub(rc->node->ctx, (const Pb__ReadScrub *)(const void *)request, rc->arena, &answer));
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(scrub) = {
    .method = METHOD_SCRUB,
    .local = true,
    .run = scrub_run,
};
