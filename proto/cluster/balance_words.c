#include "proto/cluster/balance_words.h"

#include "proto/schema/placement.pb-c.h"

static const struct balance_words unknown = {"unknown", "this version of the program does not know it"};

static const struct balance_words reasons[] = {
    [PB__MOVE_REASON__MOVE_ADOPTED] = {"adopted", "the group was changing when it got its first plan"},
    [PB__MOVE_REASON__MOVE_PINNED] = {"pinned", "an operator has pinned the shard"},
    [PB__MOVE_REASON__MOVE_REMOVED] = {"removed", "the node was removed"},
    [PB__MOVE_REASON__MOVE_DRAINING] = {"draining", "the node is draining"},
    [PB__MOVE_REASON__MOVE_AWAY] = {"away", "the node is away"},
    [PB__MOVE_REASON__MOVE_REPLICAS] = {"replicas", "the shard needs another number of replicas"},
    [PB__MOVE_REASON__MOVE_SPREAD] = {"spread", "replicas share a zone or host"},
    [PB__MOVE_REASON__MOVE_FILL] = {"fill", "one node is fuller than the other"},
    [PB__MOVE_REASON__MOVE_COUNT] = {"count", "one node has more replicas than the other"},
    [PB__MOVE_REASON__MOVE_LEADERS] = {"leaders", "each node is to lead as many shards"},
    [PB__MOVE_REASON__MOVE_LOAD] = {"load", "a node gets far more requests than the mean"},
};

static const struct balance_words obstacles[] = {
    [PB__OBSTACLE__OBSTACLE_NODE_SILENT] = {"node-silent", "the node is down or has not reported; evening out waits"},
    [PB__OBSTACLE__OBSTACLE_SHARD_SILENT] = {"shard-silent",
                                             "no leader has reported the shard's size; evening out waits"},
    [PB__OBSTACLE__OBSTACLE_NO_ROOM] = {"no-room", "no node has room for a replica above its storage.reserve"},
    [PB__OBSTACLE__OBSTACLE_STOPPED] = {"stopped", "nothing is evened out until `balance start`"},
    [PB__OBSTACLE__OBSTACLE_FILL] = {"fill", "the node is over 10 points fuller than another, and no move helps: "
                                             "shards are too large, or pins, zones or the disks' sizes forbid it"},
    [PB__OBSTACLE__OBSTACLE_LEADERS] = {"leaders", "the node's share of the leaders is over 25 % off the mean: "
                                                   "it has too few replicas, or pins forbid a change"},
    [PB__OBSTACLE__OBSTACLE_LOAD] = {"load", "the node gets far more requests than the mean, and no exchange of "
                                             "leaders helps: one shard has most of them, or has moved within the hour"},
};

struct balance_words balance_reason_words(unsigned reason)
{
    return reason < sizeof(reasons) / sizeof(reasons[0]) ? reasons[reason] : unknown;
}

struct balance_words balance_obstacle_words(unsigned obstacle)
{
    return obstacle > 0 && obstacle < sizeof(obstacles) / sizeof(obstacles[0]) ? obstacles[obstacle] : unknown;
}
