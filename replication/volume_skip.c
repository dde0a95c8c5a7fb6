/* Lets a group's log go on from a far higher index (deploy/docs/adr/0008). A sole voter commits whatever it has made
 * durable, so Raft allows it to say that it has committed and compacted any number of entries that do nothing. */
#include "proto/base/kv_scope.h"
#include "proto/base/log.h"
#include "replication/log/log.h"
#include "replication/volume_run.h"

/* The configuration in force is that of the snapshot from now on. */
static enum err commit_skip(struct volume *v, const struct group *g, const struct repl_meta *meta)
{
    SCOPED_TXN(t);
    TRY(kv_begin(v->cfg.kv, true, &t));
    TRY(log_clear(t, g->replica));
    TRY(log_configuration_put(t, g->replica, meta->snapshot_configuration, buf_slice(&v->scratch)));
    TRY(log_meta_put(t, g->replica, meta));
    enum err e = kv_commit(kv_txn_take(&t));
    v->dead = v->dead || e == ERR_IO;
    return e;
}

static enum err skip_alone(struct volume *v, struct group *g, const struct volume_status *st, uint64_t index)
{
    struct repl_meta meta = g->meta;
    if (!group_is_durable(g) || meta.applied != meta.log_last) {
        return ERR_LOCKED;
    }
    meta.applied = meta.log_last = meta.snapshot_index = meta.snapshot_configuration = index;
    meta.log_first = index + 1;
    meta.snapshot_term = meta.last_term;
    meta.log_bytes = 0;
    buf_reset(&v->scratch);
    TRY(raft_configuration_put(st->servers, st->n_servers, &v->scratch));
    volume_end_reader(v);
    TRY(commit_skip(v, g, &meta));
    log_info("replica.skip",
             "the shard's Raft log index was advanced past the indexes that the restored backup has used",
             LOG_U64("shard", g->shard.v), LOG_U64("index", index));
    g->meta = meta;
    volume_reload(v, g);
    return ERR_LOCKED;
}

enum err volume_skip(struct volume *v, struct shard_id shard, uint64_t index)
{
    struct volume_status st;
    if (index > REPL_NUMBER_MAX) {
        return ERR_INVAL;
    }
    if (volume_status(v, shard, &st) != OK || !st.serves) {
        return ERR_NOT_LEADER;
    }
    if (st.applied > index) {
        return OK;
    }
    if (st.changing) {
        return ERR_LOCKED;
    }
    struct group *g = volume_group(v, shard);
    struct raft_server_info *furthest_behind = NULL;
    for (size_t i = 0; i < st.n_servers; i++) {
        bool other_voter = st.servers[i].role == RAFT_ROLE_VOTER && st.servers[i].node.v != g->node.v;
        if (other_voter && (furthest_behind == NULL || st.match[i] < st.match[furthest_behind - st.servers])) {
            furthest_behind = &st.servers[i];
        }
    }
    if (furthest_behind == NULL) {
        return skip_alone(v, g, &st, index);
    }
    furthest_behind->role = RAFT_ROLE_STANDBY; /* a voter that is down goes first, so a majority stays */
    TRY(volume_change(v, shard, st.servers, st.n_servers));
    return ERR_LOCKED;
}

static void restore_limits_set(struct group_limits *limits, enum volume_restore restore)
{
    limits->restoring = restore == VOLUME_RESTORE_LOADS || restore == VOLUME_RESTORE_FOLLOWS;
    limits->short_logs = restore == VOLUME_RESTORE_LOADS;
    limits->continues_backup = restore == VOLUME_RESTORE_CONTINUES;
}

void volume_restoring(struct volume *v, enum volume_restore restore)
{
    const struct group_limits before = v->limits;
    restore_limits_set(&v->limits, restore);
    if (before.restoring == v->limits.restoring && before.short_logs == v->limits.short_logs &&
        before.continues_backup == v->limits.continues_backup) {
        return;
    }
    for (size_t i = 0; i < v->n_groups; i++) {
        restore_limits_set(&v->groups[i]->limits, restore);
    }
}
