/* What a map (verb_map) says of the cluster and its nodes, as the node that was asked sees them. */
#pragma once

#include <stdbool.h>

#include "proto/base/arena.h"
#include "proto/schema/read.pb-c.h"

/* The node has joined, and was not removed. */
bool verb_node_is_member(const Pb__NodeRow *row);
bool verb_node_is_down(const Pb__ReadMapResult *map, const Pb__NodeRow *row);
/* The address that its link comes from, or "". */
const char *verb_node_ip(const Pb__ReadMapResult *map, const Pb__NodeRow *row);
/* "member", "draining", "down", "away" (not reached for long), "waiting" (it has not joined yet) or "removed". */
const char *verb_node_state(const Pb__ReadMapResult *map, const Pb__NodeRow *row);
/* What keeps the node from leading, or NULL: "full"; "+600.0s", in the arena. */
const char *verb_node_disk(const Pb__ReadMapResult *map, const Pb__NodeRow *row);
const char *verb_node_clock(struct arena *arena, const Pb__ReadMapResult *map, const Pb__NodeRow *row);
/* The health of its worst replica. */
Pb__ReplicaHealth verb_node_damage(const Pb__ReadMapResult *map, const Pb__NodeRow *row);

size_t verb_members(const Pb__ReadMapResult *map);
size_t verb_nodes_down(const Pb__ReadMapResult *map);
/* The cluster's setting. */
uint32_t verb_replicas(const Pb__ReadMapResult *map);
bool verb_is_restoring(const Pb__ReadMapResult *map);
/* Why such a cluster serves nobody: "is being restored". */
const char *verb_closed_text(const Pb__ReadMapResult *map);
Pb__FailoverState verb_failover(const Pb__ReadMapResult *map);
