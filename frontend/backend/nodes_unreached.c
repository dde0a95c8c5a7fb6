/* Tells which leaders of shards this process does not reach, also while no client waits for one of them. */
#include <inttypes.h>
#include <stdio.h>

#include "frontend/backend/nodes_internal.h"
#include "proto/base/metrics_top.h"

#define FAILOVER_MS 5000 /* in this time others take over the shards of a node that has died */

METRIC_TOP(metric_unreached, "pillarbox_backend_unreached_shards",
           "Number of shards whose leader has not responded to this process for 5 seconds, by leader node.", "node");

struct unreached {
    size_t n;
    uint64_t ids[METRIC_TOP_MAX];
    char names[METRIC_TOP_MAX][sizeof("18446744073709551615")];
    struct metric_top_value values[METRIC_TOP_MAX];
};

static void shard_add(struct unreached *u, uint64_t leader)
{
    size_t i = 0;
    while (i < u->n && u->ids[i] != leader) {
        i++;
    }
    if (i == METRIC_TOP_MAX) {
        return;
    }
    if (i == u->n) {
        u->ids[u->n++] = leader;
        (void)snprintf(u->names[i], sizeof(u->names[i]), "%" PRIu64, leader);
        u->values[i].name = u->names[i];
    }
    u->values[i].value++;
}

void nodes_unreached_publish(struct nodes *m, uint64_t now_ms)
{
    struct unreached u = {.n = 0};
    for (uint32_t shard = 0; shard < nodes_shards(m) && shard <= SHARDS_MAX; shard++) {
        const uint64_t leader = m->routes[shard].leader;
        const uint32_t slot = nodes_slot_of(m, leader);
        if (leader != 0 && (slot == SLOT_NONE || !node_works(&m->nodes[slot]))) {
            shard_add(&u, leader);
        }
    }
    if (u.n == 0 && m->unreached_ms != 0) {
        m->unreached_ms = 0;
        metric_top_set(&metric_unreached, u.values, 0);
    } else if (u.n > 0 && m->unreached_ms == 0) {
        m->unreached_ms = now_ms;
    } else if (u.n > 0 && now_ms - m->unreached_ms >= FAILOVER_MS) {
        metric_top_set(&metric_unreached, u.values, u.n);
    }
}
