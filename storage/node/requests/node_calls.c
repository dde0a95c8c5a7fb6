#include "storage/node/requests/node_calls.h"

#include "proto/base/scope.h"
#include "proto/rpc/method.h"
#include "proto/schema/backup_transfer.pb-c.h"
#include "proto/schema/damage.pb-c.h"
#include "proto/schema/health.pb-c.h"
#include "proto/schema/history.pb-c.h"
#include "proto/schema/queue_admin.pb-c.h"
#include "proto/schema/backup_read.pb-c.h"
#include "proto/schema/read.pb-c.h"
#include "proto/schema/replica.pb-c.h"
#include "storage/mailbox/pb.h"
#include "storage/node/cluster/forward.h"

#define ARENA_BYTES (2 * RPC_FRAME_BYTES_MAX)

/* 0 also for a request that cannot be read: its method will refuse it. */
static uint64_t node_named(const struct rpc_request *r)
{
    ProtobufCMessage *m;
    SCOPED_ARENA(arena, ARENA_BYTES);
    if (pb_unpack(method_info(r->head.method)->request, r->meta, &arena, &m) != OK) {
        return 0;
    }
    if (r->head.method == METHOD_INDEX_STATUS) {
        return ((const Pb__ReadIndexStatus *)(const void *)m)->node;
    }
    if (r->head.method == METHOD_BACKUP_HOLD) {
        return ((const Pb__ReadBackupHold *)(const void *)m)->node;
    }
    if (r->head.method == METHOD_BACKUP_FOLLOWER_LOG) {
        return ((const Pb__ReadBackupFollowerLog *)(const void *)m)->node;
    }
    if (r->head.method == METHOD_BACKUP_TRANSFER) {
        return ((const Pb__ReadBackupTransfer *)(const void *)m)->node;
    }
    if (r->head.method == METHOD_HISTORY) {
        return ((const Pb__ReadHistory *)(const void *)m)->node;
    }
    if (r->head.method == METHOD_HEALTH) {
        return ((const Pb__ReadHealth *)(const void *)m)->node;
    }
    if (r->head.method == METHOD_QUEUE_RELAYS) {
        return ((const Pb__ReadQueueRelays *)(const void *)m)->node;
    }
    if (r->head.method == METHOD_SCRUB) {
        return ((const Pb__ReadScrub *)(const void *)m)->node;
    }
    if (r->head.method == METHOD_REPLICA) {
        return ((const Pb__ReadReplica *)(const void *)m)->node;
    }
    return ((const Pb__ReadIndexBuild *)(const void *)m)->node;
}

bool node_calls_pass_on(const struct cluster *c, struct rpc_request *r)
{
    if (r->head.method != METHOD_INDEX_STATUS && r->head.method != METHOD_INDEX_BUILD &&
        r->head.method != METHOD_BACKUP_HOLD && r->head.method != METHOD_SCRUB && r->head.method != METHOD_HISTORY &&
        r->head.method != METHOD_HEALTH && r->head.method != METHOD_QUEUE_RELAYS && r->head.method != METHOD_REPLICA &&
        r->head.method != METHOD_BACKUP_FOLLOWER_LOG && r->head.method != METHOD_BACKUP_TRANSFER) {
        return false;
    }
    struct node_id to = {node_named(r)};
    if (to.v == 0 || to.v == c->node->self.v) {
        return false;
    }
    if (!forward_request(c, r, to)) {
        rpc_request_reply(r, ERR_UNAVAILABLE, 0, slice_str(""), slice_str(""));
    }
    return true;
}
