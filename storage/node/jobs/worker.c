#include "storage/node/jobs/worker.h"

#include "storage/node/cluster/node_table.h"

uint64_t worker_term(const struct worker *w, struct shard_id shard)
{
    uint64_t term;
    if (!volume_leads(w->node->volume, shard, &term) || node_table_restoring(w->cluster->table)) {
        return 0;
    }
    return term;
}

enum err worker_led_prefix(const struct worker *w, struct shard_id shard, uint8_t out_prefix[5])
{
    if (worker_term(w, shard) == 0) {
        return ERR_UNAVAILABLE;
    }
    return volume_state_prefix(w->node->volume, shard, out_prefix);
}
