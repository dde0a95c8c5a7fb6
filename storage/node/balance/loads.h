/* This module stores the load statistics that the nodes have reported to the leader of the directory shard, for use
 * by the planner.
 *
 * Guarantees: A report is validated before any of it is stored. Statistics for a shard from an older term never
 * replace those from a newer term.
 *
 * Threads: The structure has no lock. It belongs to the planner, whose caller serializes all access.
 *
 * Failures: The statistics are kept only in memory. After a change of leader, the nodes send them to the new leader
 * again. */
#pragma once

#include "proto/schema/placement.pb-c.h"
#include "storage/node/writer/placement.h"

struct node_load {
    struct node_id id;
    uint64_t used_bytes;
    uint64_t free_bytes; /* Free space in the node's store, including reserve_bytes. */
    uint64_t reserve_bytes;
    uint64_t log_bytes;
    uint64_t overloaded_ms; /* When the node became overloaded (even_load.c), or 0 if it is not overloaded. */
};

struct shard_load {
    struct node_id leader; /* The node that last sent statistics as this shard's leader, or 0 if none has. */
    uint64_t term;
    uint64_t bytes;
    /* True if `bytes` is the shard's full size. If false, the shard's leader is still measuring the size, and
     * `bytes` is a lower bound. */
    bool sized;
    double recent;  /* Requests per second in the latest report. */
    double average; /* Requests per second, averaged over about five minutes. */
    uint32_t n_members;
    uint32_t voters; /* Number of voters, which come first in `members`. */
    /* Number of leading elements of `members` that have the shard's data: the voters, followed by the standbys that
     * have caught up. */
    uint32_t holders;
    uint64_t members[RAFT_SERVERS_MAX];
};

struct loads {
    uint64_t averaged_ms;
    size_t n_nodes;
    struct node_load nodes[DIR_NODES_ROWS_MAX]; /* The array is sorted by node id, in ascending order. */
    struct shard_load shards[SHARDS_MAX + 1];
};

/* Stores a node's load report. Returns ERR_INVAL if the report is invalid, and ERR_LIMIT if DIR_NODES_ROWS_MAX other
 * nodes have already reported. Nothing is stored after an error. */
MUST_CHECK enum err loads_take(struct loads *l, const Pb__ReadLoadReport *load_stats);
/* Returns the load statistics of the node `id`, or NULL if that node has not sent any. */
struct node_load *loads_node(struct loads *l, struct node_id id);
/* Discards the statistics of removed nodes, and updates each shard's average request rate. */
void loads_age(struct loads *l, const struct placement_table *t, uint32_t n_shards, uint64_t now_ms);
