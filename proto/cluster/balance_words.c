#include "proto/cluster/balance_words.h"

#include "proto/schema/placement.pb-c.h"

static const struct balance_words unknown = {"unknown", "this version of the program does not know this reason"};

static const struct balance_words reasons[] = {
    [PB__MOVE_REASON__MOVE_ADOPTED] = {"adopted",
                                       "the shard's membership was already changing when its first plan was made"},
    [PB__MOVE_REASON__MOVE_PINNED] = {"pinned", "an operator has pinned the shard to specific nodes"},
    [PB__MOVE_REASON__MOVE_REMOVED] = {"removed", "the node was removed"},
    [PB__MOVE_REASON__MOVE_DRAINING] = {"draining", "the node is draining"},
    [PB__MOVE_REASON__MOVE_AWAY] = {"away", "the node is away (down for longer than cluster.replace_after)"},
    [PB__MOVE_REASON__MOVE_REPLICAS] = {"replicas", "the shard needs a different number of replicas"},
    [PB__MOVE_REASON__MOVE_SPREAD] = {"spread", "replicas share a zone or host"},
    [PB__MOVE_REASON__MOVE_FILL] = {"fill", "the source node is fuller than the target node"},
    [PB__MOVE_REASON__MOVE_COUNT] = {"count", "the source node has more replicas than the target node"},
    [PB__MOVE_REASON__MOVE_LEADERS] = {"leaders", "every node should lead about the same number of shards"},
    [PB__MOVE_REASON__MOVE_LOAD] = {"load", "a node gets far more requests than the mean"},
};

static const struct balance_words obstacles[] = {
    [PB__OBSTACLE__OBSTACLE_NODE_SILENT] = {"node-silent", "the node is down or has not reported; balancing is paused"},
    [PB__OBSTACLE__OBSTACLE_SHARD_SILENT] = {"shard-silent",
                                             "no leader has reported the shard's size; balancing is paused"},
    [PB__OBSTACLE__OBSTACLE_NO_ROOM] = {"no-room",
                                        "no node has free space for a replica without using its storage.reserve"},
    [PB__OBSTACLE__OBSTACLE_STOPPED] = {"stopped", "balancing is stopped until `balance start` is run"},
    [PB__OBSTACLE__OBSTACLE_FILL] =
        {"fill", "the node is over 10 percentage points fuller than another node, and no move helps: the shards are "
                 "too large, or pinned shards, zones or disk sizes prevent a move"},
    [PB__OBSTACLE__OBSTACLE_LEADERS] = {"leaders",
                                        "the number of shards that the node leads differs from the mean by over 25 %: "
                                        "the node has too few replicas, or pinned shards prevent a change"},
    [PB__OBSTACLE__OBSTACLE_LOAD] = {"load",
                                     "the node gets far more requests than the mean, and no exchange of leaders helps: "
                                     "one shard receives most of the requests, or has moved within the last hour"},
};

struct balance_words balance_reason_words(unsigned reason)
{
    return reason < sizeof(reasons) / sizeof(reasons[0]) ? reasons[reason] : unknown;
}

struct balance_words balance_obstacle_words(unsigned obstacle)
{
    return obstacle > 0 && obstacle < sizeof(obstacles) / sizeof(obstacles[0]) ? obstacles[obstacle] : unknown;
}
