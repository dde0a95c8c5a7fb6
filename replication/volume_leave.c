/* Deletes the replica of a group that this node has left, or one that is in the way of its own copy. */
#include "proto/base/bytes.h"
#include "proto/base/kv_scope.h"
#include "proto/base/log.h"
#include "replication/log/log.h"
#include "replication/log/replicas.h"
#include "replication/volume_run.h"

static bool volume_leave_is_empty(const struct group *g)
{
    return g->meta.log_last == 0 && g->meta.applied == 0;
}

/* The floor is the end of the log that is deleted now, or the old floor when that reaches further. */
static void leave_floor(const struct repl_meta *old, struct repl_meta *meta)
{
    bool before =
        old->floor_term > old->last_term || (old->floor_term == old->last_term && old->floor_index > old->log_last);
    meta->floor_index = before ? old->floor_index : old->log_last;
    meta->floor_term = before ? old->floor_term : old->last_term;
}

/* A copy that has sent its last batch is remembered until its receiver has caught up, which only a leader hears. */
static bool sends_copy(const struct group *g)
{
    LIST_FOREACH (it, &g->copies) {
        if (LIST_ENTRY(it, const struct group_copy, list)->index == 0) {
            return true;
        }
    }
    return false;
}

/* Whether nothing needs the replica. A leader of a later term that has taken this server in again gives it an entry
 * before it counts on its vote, so the term of the log's last entry decides. The server's own term does not: it may
 * have raised that itself, by standing for election. */
static bool is_idle(const struct volume *v, const struct group *g, uint64_t term)
{
    bool silent = raft_driver_silent_ms(g->raft, clock_mono_ms(v->cfg.clock)) >= v->limits.election_ms;
    return silent && group_is_durable(g) && g->copy_in == NULL && !sends_copy(g) && g->waiting.first == NULL &&
           g->n_flights == 0 && g->meta.last_term <= term;
}

/* Puts an empty replica with a new number in its place, which keeps term, vote and floor. The old one is garbage. */
static enum err write_empty(struct volume *v, const struct group *g, struct kv_txn *t, uint32_t replica,
                            const struct repl_meta *meta)
{
    TRY(replicas_next_put(t, v->next_replica));
    TRY(log_meta_put(t, replica, meta));
    TRY(replicas_shard_put(t, g->shard, replica));
    return replicas_garbage_put(t, g->replica);
}

static enum err commit_empty(struct volume *v, const struct group *g, uint32_t replica, const struct repl_meta *meta)
{
    SCOPED_TXN(t);
    TRY(kv_begin(v->cfg.kv, true, &t));
    TRY(write_empty(v, g, t, replica, meta));
    enum err e = kv_commit(kv_txn_take(&t));
    v->dead = v->dead || e == ERR_IO;
    return e;
}

static enum err make_empty(struct volume *v, struct group *g)
{
    struct repl_meta meta = {.node = g->node.v, .term = g->meta.term, .vote = g->meta.vote, .log_first = 1};
    leave_floor(&g->meta, &meta);
    const uint32_t replica = v->next_replica++; /* if this fails, the number is not used again */
    volume_end_reader(v);
    TRY(commit_empty(v, g, replica, &meta));
    __atomic_store_n(&g->replica, replica, __ATOMIC_RELEASE); /* readers look (volume_state_prefix) */
    g->meta = meta;
    volume_switched(v, g);
    return OK;
}

enum err volume_replica_empty(struct volume *v, struct shard_id shard, uint64_t term)
{
    struct group *g = volume_group(v, shard);
    if (g == NULL || g->state != GROUP_RUNNING) {
        return ERR_NOTFOUND;
    }
    if (volume_leave_is_empty(g)) {
        return OK;
    }
    if (!is_idle(v, g, term)) {
        return ERR_LOCKED;
    }
    uint64_t applied = g->meta.applied;
    TRY(make_empty(v, g));
    volume_drop_partial(v, g);
    log_info("replica.left", "this node has left the shard's Raft group; its replica was deleted",
             LOG_U64("shard", shard.v), LOG_U64("term", g->meta.term), LOG_U64("index", applied));
    return OK;
}

/* No commit rests on such a replica. raft asks for a copy only when the log lacks an entry that a leader has applied.
 * So a majority without this server has that entry and all before it, and no later entry of this log is committed. */
void volume_leave_stale(struct volume *v, struct group *g)
{
    if (volume_leave_is_empty(g) || !group_is_durable(g) || (g->shard.v == 0 && v->cfg.keeps_shard_0)) {
        return;
    }
    if (make_empty(v, g) == OK) {
        log_warn("replica.copy",
                 "this node deleted its stale replica of a shard before receiving a new copy of the shard, because the "
                 "disk has no space for both",
                 LOG_U64("shard", g->shard.v));
    }
}
