/* The node table of a simulated cluster (table.cc), and its planner (planning.cc). */
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

extern "C" {
#include "storage/node/balance/planner.h"
}

namespace cluster
{

struct Table {
    Table(unsigned nodes = 0, uint32_t shards = 0);
    size_t holders() const; /* rows that may hold something */
    placement_node *any(uint64_t draw);
    /* With these rows, which are the table's as some node sees them. */
    placement_table view(const std::vector<placement_node> &seen) const;
    /* For Options.zones. zone_appears is false when all have. */
    void await_zones(const std::vector<uint64_t> &of_rows);
    bool zone_appears();
    bool spreads_over_zones(const struct volume_status &st) const;
    std::vector<uint64_t> zones;
    size_t zones_known = 0;
    std::vector<placement_node> rows;
    std::vector<node_table_pin> pins;
    std::vector<node_table_plan> plans;
    node_table_standbys standbys = {};
    uint64_t highest;
    size_t replicas = 5;
    uint32_t directory_replicas = 0;
    bool planned = false; /* the cluster has LEVEL_PLANS */
    bool stopped = false;
    uint64_t version = 0;
};

/* A node's copy, and when it last acted on it. */
struct Follows {
    std::shared_ptr<const Table> table;
    uint64_t heard_at = 0;
    uint64_t looked_at = 0;
    std::map<uint32_t, uint64_t> handed; /* leadership, by shard: when */
    std::string report;                  /* the last one, packed */
    uint64_t reported_at = 0;
    uint64_t reported_term = 0;
};

/* What the directory's leader has. */
struct Planning {
    std::unique_ptr<planner, void (*)(planner *)> own{nullptr, planner_free};
    uint64_t term = 0;
    std::string proposed; /* a packed OpPlacementSet; empty: none */
    uint64_t commits_at = 0;
    uint64_t busy_at = 0;                       /* when a round last had something to do */
    std::vector<uint64_t> sizes;                /* by shard, on top of what it really has */
    std::vector<Pb__BalanceObstacle> obstacles; /* of the last round */
    uint64_t capacity = 0;                      /* of a small node */
};

} // namespace cluster
