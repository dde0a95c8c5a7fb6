#include "storage/node/jobs/growth/large_shards.h"

#include "proto/base/kv_scope.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/schema/growth.pb-c.h"
#include "storage/driver/splitter.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/jobs/propose_wait.h"

#define CHECK_MS 2000 /* and a millisecond for each account, which takes about a microsecond to read */
/* In eighths of the size for a split: new accounts avoid a shard from the first on, until it is below the second. */
#define LARGE_EIGHTHS 6
#define SMALL_EIGHTHS 5
/* With so many of its shards being split, a node begins no further split. Its splits share the threads of
 * account_moves.c, so more would not be faster. The second one goes on while the first waits. */
#define NODE_SPLITS_MAX 2
#define TABLES_LAG_MS 5000 /* that a split counts although the node's tables do not show it */

METRIC_GAUGE(metric_over, "pillarbox_shards_oversized",
             "Number of shards led by this node that exceed the size at which a shard is split.");

/* A look at one shard. */
struct size_check {
    const struct worker *by;
    const struct dir_growth *growth;
    uint32_t level;
    uint32_t node_splits; /* under way, of the shards that this node leads */
    struct shard_id shard;
    uint64_t limit;
    uint64_t stored;
    struct shard_size size;
    struct dir_split half; /* if it is above the limit; `last` is 0 if it cannot be split */
};

/* The lesser of the two. Stored bytes alone would go on counting what has moved away, or cannot move. Accounts' bytes
 * alone count a body before its compression, and once for each copy. */
static uint64_t bytes_of(const struct size_check *l)
{
    return u64_min(l->stored, l->size.bytes);
}

static enum err accounts_read(struct size_check *l)
{
    struct store s;
    SCOPED_TXN(t);
    TRY(worker_led_prefix(l->by, l->shard, s.prefix));
    TRY(volume_snapshot(l->by->node->volume, l->shard, &t));
    s.t = t;
    TRY(shard_size_get(&s, &l->size));
    if (bytes_of(l) <= l->limit) {
        return OK;
    }
    return store_optional(splitter_halve(&s, l->shard, &l->size, &l->half));
}

static enum err mark(const struct size_check *l)
{
    Pb__OpSplitSet op = PB__OP_SPLIT_SET__INIT;
    struct proposal_spec spec = {.shard = {0}, .method = METHOD_SPLIT_SET};
    const bool was = dir_growth_is_large(l->growth, l->shard);
    if (was && bytes_of(l) <= l->limit / 8 * SMALL_EIGHTHS) {
        op.not_large = l->shard.v;
    } else if (!was && bytes_of(l) > l->limit / 8 * LARGE_EIGHTHS) {
        op.large = l->shard.v;
    } else {
        return OK;
    }
    return propose_op_and_wait(l->by, &spec, &op.base);
}

/* A sole node copies no replicas, so the default size is nothing to it. On a full disk a split would only take room. */
static bool may_split(const struct size_check *l)
{
    const struct dir_growth *g = l->growth;
    struct volume_stats stats;
    volume_stats(l->by->node->volume, &stats);
    return l->node_splits < NODE_SPLITS_MAX && dir_growth_may_split(g, l->level) && g->wanted < SHARDS_MAX &&
           !stats.above_watermark && (g->split_bytes != 0 || !node_table_is_alone(l->by->cluster->table));
}

static enum err split_start(const struct size_check *l)
{
    Pb__OpSplitStart op = PB__OP_SPLIT_START__INIT;
    Pb__Split split;
    Pb__Split *list = &split;
    struct proposal_spec spec = {.shard = {0}, .method = METHOD_SPLIT_START};
    dir_split_to(&l->half, &split);
    op.shards = node_n_shards(l->by->node) - 1;
    op.n_splits = 1;
    op.splits = &list;
    op.by_size = true;
    TRY(propose_op_and_wait(l->by, &spec, &op.base));
    log_info("split.begin", "a shard exceeds the split size; half of it is moving to a new shard",
             LOG_U64("shard", l->shard.v), LOG_U64("bytes", bytes_of(l)), LOG_U64("limit", l->limit));
    return OK;
}

static void unsplittable_log(const struct size_check *l)
{
    if (l->size.accounts == 1) {
        log_warn("split.one_account",
                 "a shard exceeds the split size, but cannot be split because it holds only one account",
                 LOG_U64("shard", l->shard.v), LOG_U64("account", l->size.largest.v), LOG_U64("bytes", bytes_of(l)));
    } else {
        log_warn("split.unmovable", "a shard exceeds the split size, but a split would move none of its accounts",
                 LOG_U64("shard", l->shard.v), LOG_U64("accounts", l->size.accounts), LOG_U64("bytes", bytes_of(l)));
    }
}

static enum err shard_check(struct size_check *l, struct large_shard *known)
{
    const uint64_t now_ms = clock_mono_ms(l->by->node->clock);
    if (l->stored <= l->limit / 8 * SMALL_EIGHTHS) {
        *known = (struct large_shard){.stored = l->stored};
        return mark(l);
    }
    if (now_ms < known->next_ms) {
        return OK;
    }
    TRY(accounts_read(l));
    /* After a split the bytes fall for a while. */
    const bool splitting = dir_growth_splits(l->growth, l->shard);
    const bool steady = !splitting && known->stored != 0 && l->stored >= known->stored;
    const bool unsplittable = bytes_of(l) > l->limit && l->half.last == 0;
    if (unsplittable && !known->told) {
        unsplittable_log(l);
    }
    *known = (struct large_shard){.next_ms = now_ms + CHECK_MS + l->size.accounts,
                                  .stored = splitting ? 0 : l->stored,
                                  .begun_ms = known->begun_ms,
                                  .over = bytes_of(l) > l->limit,
                                  .told = unsplittable};
    TRY(mark(l));
    if (l->half.last == 0 || !steady || known->begun_ms != 0 || !may_split(l)) {
        return OK;
    }
    TRY(split_start(l));
    known->begun_ms = clock_mono_ms(l->by->node->clock);
    l->node_splits++;
    return OK;
}

static uint32_t node_splits_count(struct large_shard *by_shard, const struct worker *by, const struct dir_growth *g)
{
    const uint64_t now_ms = clock_mono_ms(by->node->clock);
    uint32_t n = 0;
    for (uint32_t i = 0; i < g->n_splits; i++) {
        const struct shard_id from = g->splits[i].from;
        uint64_t term;
        if (from.v < node_n_shards(by->node) && volume_leads(by->node->volume, from, &term)) {
            by_shard[from.v].begun_ms = 0;
            n++;
        }
    }
    for (struct large_shard *known = by_shard + 1; known < by_shard + node_n_shards(by->node); known++) {
        if (known->begun_ms != 0 && now_ms > known->begun_ms + TABLES_LAG_MS) {
            known->begun_ms = 0;
        }
        n += known->begun_ms != 0;
    }
    return n;
}

void large_shards_tick(struct large_shard *by_shard, const struct worker *by, const struct dir_cluster *c)
{
    const uint64_t limit = dir_growth_split_bytes(&c->growth);
    uint32_t node_splits = node_splits_count(by_shard, by, &c->growth);
    int64_t over = 0;
    for (struct shard_id shard = {1}; shard.v < node_n_shards(by->node); shard.v++) {
        uint64_t term;
        if (!volume_leads(by->node->volume, shard, &term)) {
            continue;
        }
        struct size_check l = {.by = by,
                               .growth = &c->growth,
                               .level = c->level,
                               .node_splits = node_splits,
                               .shard = shard,
                               .limit = limit};
        l.stored = volume_replica_bytes(by->node->volume, shard);
        enum err e = shard_check(&l, &by_shard[shard.v]);
        node_splits = l.node_splits;
        over += by_shard[shard.v].over;
        if (e == ERR_NOT_LEADER || e == ERR_TIMEOUT) {
            return; /* the directory has no leader: the other shards need not wait for it too */
        }
        if (e != OK && e != ERR_UNAVAILABLE && e != ERR_LOCKED) {
            log_warn("split.retry", "a step of a shard split failed and will be retried", LOG_U64("from", shard.v),
                     LOG_ERR(e));
        }
    }
    metric_set(&metric_over, over);
}
