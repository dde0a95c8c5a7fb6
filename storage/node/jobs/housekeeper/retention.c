#include "storage/node/jobs/housekeeper/retention.h"

#include "proto/base/kv_scope.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/cluster/level.h"
#include "proto/schema/op.pb-c.h"
#include "storage/driver/housekeeping.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/jobs/propose_wait.h"

#define STEPS_MAX 100 /* a shard and tick, of 1,000 messages each */
/* Limits of a tick on a full disk. Space is free only a moment after a deletion, so little is deleted at a time. */
#define PRESSED_STEPS 4
#define PRESSED_MESSAGES 100
#define PRESSED_BYTES (16u * 1024 * 1024)
/* The number of accounts that one tick surveys. */
#define SURVEY_ACCOUNTS 1024
#define PRESSED_SURVEY_ACCOUNTS 16384

METRIC_GAUGE(metric_messages, "pillarbox_store_kept_messages",
             "Number of expunged messages that can still be restored, in the shards that this node leads.");
METRIC_GAUGE(metric_bytes, "pillarbox_store_kept_bytes",
             "Total size of the expunged messages that can still be restored, in the shards that this node leads.");

static bool pressed(const struct node_common *n)
{
    struct volume_stats v;
    volume_stats(n->volume, &v);
    return v.above_watermark;
}

/* Messages that were kept before this time are dropped. */
static uint64_t cut_off(const struct node_common *n)
{
    if (n->undelete_retention_ms == 0) {
        return UINT64_MAX;
    }
    return u64_minus(clock_wall_ms(n->clock), n->undelete_retention_ms);
}

/* A shard that another node leads counts as one that keeps nothing. */
static enum err kept_read(const struct node_common *n, struct kv_txn *t, struct shard_id shard,
                          struct housekeeping_kept *out)
{
    uint8_t prefix[5];
    uint64_t term;
    *out = (struct housekeeping_kept){.oldest_ms = UINT64_MAX};
    if (!volume_leads(n->volume, shard, &term)) {
        return OK;
    }
    TRY(volume_state_prefix(n->volume, shard, prefix));
    return housekeeping_kept_get(t, prefix, out);
}

static enum err kept_read_all(const struct node_common *n, struct housekeeping_kept *kept, uint32_t n_shards)
{
    int64_t messages = 0;
    int64_t bytes = 0;
    SCOPED_TXN(t);
    TRY(kv_begin(n->kv, false, &t));
    for (uint32_t i = 0; i < n_shards; i++) {
        TRY(kept_read(n, t, (struct shard_id){i}, &kept[i]));
        messages += (int64_t)kept[i].messages;
        bytes += (int64_t)kept[i].bytes;
    }
    metric_set(&metric_messages, messages);
    metric_set(&metric_bytes, bytes);
    return OK;
}

static enum err drop_and_read(const struct worker *by, struct shard_id shard, const Pb__OpKeptDrop *drop,
                              struct housekeeping_kept *kept)
{
    struct proposal_spec spec = {.shard = shard, .method = METHOD_KEPT_DROP};
    TRY(propose_op_and_wait(by, &spec, &drop->base));
    SCOPED_TXN(t);
    TRY(kv_begin(by->node->kv, false, &t));
    return kept_read(by->node, t, shard, kept);
}

/* One step. *kept: what is kept afterwards. False: it failed. */
static bool drop_step(const struct worker *by, struct shard_id shard, const Pb__OpKeptDrop *drop,
                      struct housekeeping_kept *kept)
{
    enum err e = drop_and_read(by, shard, drop, kept);
    if (e != OK && e != ERR_UNAVAILABLE && e != ERR_NOT_LEADER) {
        log_warn("keep.drop",
                 "cannot delete the expunged messages that were kept for restoring; the deletion will be retried",
                 LOG_U64("shard", shard.v), LOG_ERR(e));
    }
    return e == OK;
}

static bool is_stopping(const bool *stop)
{
    return __atomic_load_n(stop, __ATOMIC_RELAXED);
}

static void drop_due(const struct worker *by, struct housekeeping_kept *kept, uint32_t n_shards, const bool *stop)
{
    Pb__OpKeptDrop drop = PB__OP_KEPT_DROP__INIT;
    drop.before_ms = cut_off(by->node);
    for (uint32_t i = 0; i < n_shards; i++) {
        for (unsigned steps = 0; steps < STEPS_MAX && kept[i].oldest_ms < drop.before_ms; steps++) {
            if (is_stopping(stop) || !drop_step(by, (struct shard_id){i}, &drop, &kept[i])) {
                break;
            }
        }
    }
}

static uint32_t oldest_shard(const struct housekeeping_kept *kept, uint32_t n_shards)
{
    uint32_t oldest = 0;
    for (uint32_t i = 1; i < n_shards; i++) {
        if (kept[i].oldest_ms < kept[oldest].oldest_ms) {
            oldest = i;
        }
    }
    return oldest;
}

/* On a full disk below LEVEL_KEPT_LIMIT: drops the oldest messages that are kept in the shards that this node leads. */
static void drop_oldest(const struct worker *by, struct housekeeping_kept *kept, uint32_t n_shards, const bool *stop)
{
    Pb__OpKeptDrop drop = PB__OP_KEPT_DROP__INIT;
    drop.before_ms = UINT64_MAX;
    drop.messages = PRESSED_MESSAGES;
    drop.bytes = PRESSED_BYTES;
    for (unsigned steps = 0; steps < PRESSED_STEPS && !is_stopping(stop); steps++) {
        uint32_t i = oldest_shard(kept, n_shards);
        if (kept[i].oldest_ms == UINT64_MAX || !drop_step(by, (struct shard_id){i}, &drop, &kept[i])) {
            return;
        }
    }
}

/* --- single accounts --- */

/* An account of a shard that another node leads counts as one that keeps nothing. */
static enum err kept_account_refresh(const struct node_common *n, struct kept_account *io)
{
    uint64_t term;
    if (io->id.v == 0 || !volume_leads(n->volume, io->shard, &term)) {
        *io = (struct kept_account){.id = {0}};
        return OK;
    }
    SCOPED_TXN(t);
    TRY(kv_begin(n->kv, false, &t));
    struct store s = {.t = t};
    TRY(volume_state_prefix(n->volume, io->shard, s.prefix));
    return kept_survey_refresh(&s, io);
}

static enum err survey_shard(const struct node_common *n, struct kept_survey *survey, uint32_t *io_budget)
{
    SCOPED_TXN(t);
    TRY(kv_begin(n->kv, false, &t));
    struct store s = {.t = t};
    TRY(volume_state_prefix(n->volume, survey->shard, s.prefix));
    return kept_survey_walk(survey, &s, io_budget);
}

/* Continues the survey, at most to the end of its round. It skips the shards that keep nothing. */
static enum err survey_continue(const struct node_common *n, struct kept_survey *survey,
                                const struct housekeeping_kept *kept, uint32_t n_shards, uint32_t budget)
{
    survey->n_excessive = 0;
    for (size_t i = 0; i < KEPT_SURVEY_ACCOUNTS; i++) {
        TRY(kept_account_refresh(n, &survey->largest[i]));
    }
    while (survey->shard.v < n_shards) {
        enum err e = ERR_NOTFOUND;
        if (kept[survey->shard.v].oldest_ms != UINT64_MAX) {
            e = survey_shard(n, survey, &budget);
        }
        if (e == OK) {
            return OK;
        }
        survey->shard.v++; /* A damaged shard must not hide the others. */
        survey->next_account = 0;
        TRY(store_optional(e));
    }
    survey->shard.v = 0;
    survey->has_seen_all = true;
    return OK;
}

static enum err drop_excess(const struct worker *by, struct kept_survey *survey, struct housekeeping_kept *kept,
                            const bool *stop)
{
    Pb__OpKeptDrop drop = PB__OP_KEPT_DROP__INIT;
    drop.only_excess = true;
    for (size_t i = 0; i < survey->n_excessive; i++) {
        struct kept_account *a = &survey->excessive[i];
        drop.account = a->id.v;
        for (unsigned steps = 0; steps < STEPS_MAX && a->usage.excess > 0; steps++) {
            if (is_stopping(stop) || !drop_step(by, a->shard, &drop, &kept[a->shard.v])) {
                break;
            }
            TRY(kept_account_refresh(by->node, a));
        }
    }
    return OK;
}

/* On a full disk: drops the oldest messages of the account that keeps the most, down to the survey's floor. So a
 * user's kept mail stays as long as another user keeps more. */
static enum err drop_largest(const struct worker *by, struct kept_survey *survey, struct housekeeping_kept *kept,
                             const bool *stop)
{
    Pb__OpKeptDrop drop = PB__OP_KEPT_DROP__INIT;
    drop.messages = PRESSED_MESSAGES;
    for (unsigned steps = 0; steps < PRESSED_STEPS && !is_stopping(stop); steps++) {
        struct kept_account *a = kept_survey_largest(survey);
        if (a == NULL) {
            return OK;
        }
        if (steps == 0) {
            survey->floor = u64_max(survey->floor, a->usage.weight / 2);
        }
        if (a->usage.weight <= survey->floor) {
            return OK;
        }
        drop.account = a->id.v;
        drop.bytes = u64_min(PRESSED_BYTES, a->usage.weight - survey->floor);
        if (!drop_step(by, a->shard, &drop, &kept[a->shard.v])) {
            return OK;
        }
        TRY(kept_account_refresh(by->node, a));
    }
    return OK;
}

static enum err drop_by_account(const struct worker *by, struct kept_survey *survey, struct housekeeping_kept *kept,
                                uint32_t n_shards, const bool *stop)
{
    const bool full = pressed(by->node);
    survey->floor /= 2;
    TRY(survey_continue(by->node, survey, kept, n_shards, full ? PRESSED_SURVEY_ACCOUNTS : SURVEY_ACCOUNTS));
    if (survey->n_excessive > 0) {
        return drop_excess(by, survey, kept, stop);
    }
    if (full && survey->has_seen_all) {
        return drop_largest(by, survey, kept, stop);
    }
    return OK;
}

/* --- the tick --- */

static enum err drop_some(const struct worker *by, struct kept_survey *survey, struct housekeeping_kept *kept,
                          uint32_t n_shards, const bool *stop)
{
    TRY_ALLOC(kept);
    if (node_table_restoring(by->cluster->table)) {
        return OK;
    }
    TRY(kept_read_all(by->node, kept, n_shards));
    if (node_table_level(by->cluster->table) >= LEVEL_KEPT_LIMIT) {
        drop_due(by, kept, n_shards, stop);
        return drop_by_account(by, survey, kept, n_shards, stop);
    }
    if (pressed(by->node)) {
        drop_oldest(by, kept, n_shards, stop);
    } else {
        drop_due(by, kept, n_shards, stop);
    }
    return OK;
}

void retention_tick(const struct worker *by, struct kept_survey *survey, const bool *stop)
{
    const uint32_t n_shards = node_n_shards(by->node);
    struct housekeeping_kept *kept = mem_calloc(n_shards, sizeof(*kept));
    enum err e = drop_some(by, survey, kept, n_shards, stop);
    if (e != OK) {
        log_warn("keep.look",
                 "cannot check whether expunged messages that are kept for restoring are due for deletion; the check "
                 "will be retried",
                 LOG_ERR(e));
    }
    mem_free(kept);
}
