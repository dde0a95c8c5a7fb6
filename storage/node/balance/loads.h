/* The nodes' load statistics at this leader of the directory. They are kept in memory only: the next leader gets them
 * anew. */
#pragma once

#include "proto/schema/placement.pb-c.h"
#include "storage/node/writer/placement.h"

struct node_load {
    struct node_id id;
    uint64_t used_bytes;
    uint64_t free_bytes; /* the reserve included */
    uint64_t reserve_bytes;
    uint64_t log_bytes;
    uint64_t overloaded_ms; /* since when; 0: it is not (even_load.c) */
};

struct shard_load {
    struct node_id leader; /* that has reported; 0: none has */
    uint64_t term;
    uint64_t bytes;
    bool sized;     /* else it has at least so many */
    double recent;  /* requests a second */
    double average; /* the same over some minutes */
    uint32_t n_members;
    uint32_t voters;  /* the first members */
    uint32_t holders; /* the first members: those that vote or have caught up */
    uint64_t members[RAFT_SERVERS_MAX];
};

struct loads {
    uint64_t averaged_ms;
    size_t n_nodes;
    struct node_load nodes[DIR_NODES_ROWS_MAX]; /* ascending by id */
    struct shard_load shards[SHARDS_MAX + 1];
};

/* ERR_INVAL, and nothing is taken; ERR_LIMIT: DIR_NODES_ROWS_MAX other nodes have reported. */
MUST_CHECK enum err loads_take(struct loads *l, const Pb__ReadLoadReport *load_stats);
/* NULL: it has not reported. */
struct node_load *loads_node(struct loads *l, struct node_id id);
/* Forgets the nodes that were removed, and brings the averages up to date. */
void loads_age(struct loads *l, const struct placement_table *t, uint32_t n_shards, uint64_t now_ms);
