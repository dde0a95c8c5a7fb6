#include "storage/node/jobs/housekeeper/copy_detection.h"

#include "proto/base/log.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/cluster/level.h"
#include "proto/schema/setting.pb-c.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/jobs/propose_wait.h"
#include "storage/node/local/node_dir.h"

#define SHARDS_ASKED 16
#define SHARD_WAIT_MS (10 * 60 * 1000) /* An unavailable shard blocks the writes to all others for this long. */
#define ARENA_BYTES (64 * 1024)

/* Returns OK if some leader has no undecided copy, and ERR_NOTFOUND if all leaders that answered have one. */
static enum err settled_leader_find(const struct worker *by, bool is_overdue)
{
    const Pb__ReadOrigin req = PB__READ_ORIGIN__INIT;
    enum err result = ERR_NOTFOUND;
    for (uint32_t shard = 0; shard < u32_min(node_n_shards(by->node), SHARDS_ASKED); shard++) {
        const Pb__ReadOriginResult *m = NULL;
        SCOPED_ARENA(arena, ARENA_BYTES);
        if (worker_read(by, (struct shard_id){shard}, rpc_origin(&req, &m), &arena) != OK) {
            result = is_overdue ? ERR_NOTFOUND : ERR_UNAVAILABLE;
        } else if (!m->was_copied) {
            return OK;
        }
    }
    return result;
}

static enum err copy_mark_store(const struct worker *by)
{
    char name[] = "*";
    struct proposal_spec spec = {.shard = {0}, .method = METHOD_SETTING_SET};
    Pb__CopyMark mark = PB__COPY_MARK__INIT;
    Pb__Setting setting = PB__SETTING__INIT;
    Pb__OpSettingSet op = PB__OP_SETTING_SET__INIT;
    mark.id = rng_u64(by->node->rng) | 1;
    setting.kind = PB__SETTING_KIND__SETTING_COPY_MARK;
    setting.name = name;
    setting.copy_mark = &mark;
    op.setting = &setting;
    TRY(propose_op_and_wait(by, &spec, &op.base));
    log_info("cluster.copied", "the data directories of this cluster were copied or moved",
             LOG_STR("data_dir", by->node->data_dir));
    return OK;
}

static enum err copy_adopt(const struct worker *by, struct skip_pass *pass, bool is_overdue, struct job *job)
{
    enum err e = by->node->origin->uids_to_skip != 0 ? OK : ERR_NOTFOUND;
    while (e == OK && !job_stopping(job)) {
        e = skip_pass_step(by, pass, is_overdue);
    }
    if (e != ERR_NOTFOUND) {
        return ERR_UNAVAILABLE;
    }
    return copy_mark_store(by);
}

void copy_detection_tick(const struct worker *by, struct copy_detection *state, struct job *job)
{
    struct node_origin *origin = by->node->origin;
    if (!node_origin_was_copied(origin) || node_table_level(by->cluster->table) < LEVEL_OWNERSHIP) {
        return;
    }
    const bool leads = worker_term(by, (struct shard_id){0}) != 0;
    const bool is_overdue =
        state->waiting_since_ms != 0 && clock_mono_ms(by->node->clock) >= state->waiting_since_ms + SHARD_WAIT_MS;
    enum err e = settled_leader_find(by, is_overdue);
    if (e == ERR_NOTFOUND && leads) {
        e = copy_adopt(by, &state->pass, is_overdue, job);
    }
    if (e == OK) {
        node_dir_copy_settle(by->node->data_dir);
        __atomic_store_n(&origin->was_copied, false, __ATOMIC_RELEASE);
    } else if (!leads) {
        state->waiting_since_ms = 0;
    } else if (state->waiting_since_ms == 0) {
        state->waiting_since_ms = clock_mono_ms(by->node->clock);
        log_info("cluster.copy_pending",
                 "the data directory was copied, so writes wait until all shards have a leader");
    }
}
