#include "storage/node/requests/facts.h"

#include <string.h>

#include "proto/base/minmax.h"
#include "replication/volume_health.h"
#include "storage/directory/tables.h"
#include "storage/node/cluster/conditions.h"
#include "storage/node/cluster/leaders.h"
#include "storage/node/cluster/maps.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/indexer/indexer.h"
#include "storage/node/local/index_share.h"
#include "storage/node/local/stop_mark.h"
#include "storage/node/requests/damage.h"
#include "storage/node/requests/log_pins.h"
#include "storage/node/writer/store_metrics.h"

static void facts_node(void *ctx, struct node_facts *out)
{
    const struct facts *f = ctx;
    struct volume_stats stats;
    volume_stats(f->node->volume, &stats);
    *out = (struct node_facts){
        .id = f->node->self,
        .cluster_id = f->node->cluster,
        .uptime_ms = clock_mono_ms(f->node->clock) - f->node->started_ms,
        .wall_ms = clock_wall_ms(f->node->clock),
        .reserve_bytes = f->node->reserve_bytes,
        .copy_bytes = stats.copy_bytes,
        .shards = node_n_shards(f->node) - 1,
        .level = f->node->level_known,
        .self_started = f->node->self_started,
        .undelete_retention_ms = f->node->undelete_retention_ms,
        .read_only = stats.above_watermark,
        .logs_cut = stats.logs_cut,
    };
}

static uint64_t facts_free_bytes(void *ctx, const struct kv_stat *stat)
{
    const struct facts *f = ctx;
    return store_free_bytes(stat, index_share_disk_left(f->node));
}

static bool facts_is_stopping(void *ctx)
{
    const struct facts *f = ctx;
    return stop_mark_is_set(f->node->data_dir);
}

static void facts_shard(void *ctx, struct shard_id shard, struct node_shard_info *out)
{
    const struct facts *f = ctx;
    memset(out, 0, sizeof(*out));
    uint64_t term;
    out->leads = volume_leads(f->node->volume, shard, &term);
    (void)leaders_get(f->cluster->leaders, shard, &out->term);
    out->applied = volume_applied(f->node->volume, shard);
    out->here = volume_state_prefix(f->node->volume, shard, out->prefix) == OK;
}

static struct node_id facts_leader(void *ctx, struct shard_id shard)
{
    const struct facts *f = ctx;
    return leaders_get(f->cluster->leaders, shard, NULL);
}

_Static_assert(RAFT_SERVERS_MAX <= NODE_GROUP_SERVERS_MAX, "a group fits into what is told of it");

static bool facts_group(void *ctx, struct shard_id shard, struct node_group_info *out)
{
    const struct facts *f = ctx;
    struct volume_status st;
    memset(out, 0, sizeof(*out));
    if (!writer_group(f->writer, shard, &st, &out->settled)) {
        return false;
    }
    out->planning = shard.v == 0 && writer_planning(f->writer);
    out->term = st.term;
    out->log_first = st.log_first;
    out->log_last = st.log_last;
    out->leader = st.leader;
    out->n = st.n_servers;
    for (size_t i = 0; i < st.n_servers; i++) {
        out->servers[i].node = st.servers[i].node;
        out->servers[i].voter = st.servers[i].role == RAFT_ROLE_VOTER;
        out->servers[i].down = conditions_get(f->cluster->conditions, st.servers[i].node).down;
        out->servers[i].behind = u64_minus(st.log_last, st.match[i]);
    }
    return true;
}

static enum err facts_states(void *ctx, struct arena *arena, Pb__ReadMapResult *out)
{
    const struct facts *f = ctx;
    enum err e = gossip_states(maps_lock(f->cluster->maps), arena, out);
    maps_unlock(f->cluster->maps);
    return e;
}

static enum err facts_changes(void *ctx, const Pb__MapSince *since, struct arena *arena, Pb__ReadMapResult *out)
{
    const struct facts *f = ctx;
    return maps_answer(f->cluster->maps, since, arena, out);
}

static enum err facts_tables(void *ctx, uint64_t after, Pb__TableKind last, struct arena *arena, Pb__ReadMapResult *out)
{
    const struct facts *f = ctx;
    const struct tables *t = node_table_lock(f->cluster->table);
    enum err e = t->version > after ? dir_tables_map(t, last, arena, out) : ERR_STALE;
    node_table_unlock(f->cluster->table);
    return e;
}

static void facts_index(void *ctx, struct node_index_info *out)
{
    const struct facts *f = ctx;
    indexer_info(f->indexer, out);
}

static enum err facts_index_build(void *ctx, struct shard_id shard, struct account_id account)
{
    const struct facts *f = ctx;
    return indexer_build(f->indexer, shard, account);
}

static enum err facts_logs_pin(void *ctx, uint64_t run, uint32_t pin_ms)
{
    const struct facts *f = ctx;
    return log_pins_set(f->log_pins, run, pin_ms);
}

static enum err facts_scrub(void *ctx, const Pb__ReadScrub *req, struct arena *arena, Pb__ReadScrubResult *out)
{
    const struct facts *f = ctx;
    const struct damage_parts parts = {.node = f->node, .writer = f->writer, .scrub = f->scrub};
    return damage_answer(&parts, req, arena, out);
}

static bool facts_is_repairing(void *ctx, struct shard_id shard)
{
    const struct facts *f = ctx;
    return volume_is_repairing(f->node->volume, shard);
}

static bool facts_damage(void *ctx, size_t nth, struct volume_damage *out)
{
    const struct facts *f = ctx;
    return volume_damage_get(f->node->volume, nth, out);
}

struct node_info facts_info(struct facts *f)
{
    return (struct node_info){.ctx = f,
                              .facts = facts_node,
                              .free_bytes = facts_free_bytes,
                              .is_stopping = facts_is_stopping,
                              .shard = facts_shard,
                              .leader = facts_leader,
                              .group = facts_group,
                              .states = facts_states,
                              .changes = facts_changes,
                              .tables = facts_tables,
                              .index = facts_index,
                              .index_build = facts_index_build,
                              .logs_pin = facts_logs_pin,
                              .scrub = facts_scrub,
                              .is_repairing = facts_is_repairing,
                              .damage = facts_damage};
}
