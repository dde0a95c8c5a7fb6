/* The floor: free space that other nodes cannot fill. It is left for votes, the directory, changes of configurations
 * and deletes, which let a full node be relieved.
 *
 * The watermark stops only a node's own proposals. So a follower that nears its floor says so in its answers, and a
 * leader that needs it refuses what grows. At the floor the follower drops mail and copies, which Raft takes for lost
 * messages. Nothing here decides what is acknowledged or committed. */
#include "proto/base/minmax.h"
#include "replication/volume_run.h"

#define FLOOR_BYTES_MAX ((uint64_t)64 << 20)
#define SMALL_DATA_BYTES 65536 /* an entry with more counts as mail */

static uint64_t floor_bytes(const struct volume *v)
{
    return u64_min(v->cfg.reserve_bytes / 2, FLOOR_BYTES_MAX);
}

static bool is_directory(const struct volume *v, const struct group *g)
{
    return g->shard.v == 0 && v->cfg.keeps_shard_0;
}

bool volume_floor_is_near(const struct volume *v)
{
    return v->free_bytes < 2 * floor_bytes(v);
}

bool volume_refuses_growth(const struct volume *v, const struct group *g, uint64_t now_ms)
{
    if (v->above_watermark) {
        return true;
    }
    if (g->state != GROUP_RUNNING || group_is_alone(g) || is_directory(v, g)) {
        return false;
    }
    /* A restore ends only when all replicas are whole, so it needs every follower. A standby site does not. */
    return raft_driver_needs_full(g->raft, u64_minus(now_ms, g->limits.election_ms), g->limits.short_logs);
}

static bool brings_mail(const struct repl_message *m)
{
    struct slice rest = m->entries;
    for (size_t i = 0; i < m->n_entries; i++) {
        struct repl_entry e;
        repl_message_entry(&rest, &e);
        if (e.body.n > 0 || e.head.data.n > SMALL_DATA_BYTES) {
            return true;
        }
    }
    return false;
}

static bool has_room_for(const struct volume *v, const struct group *g, const struct repl_message *m)
{
    if (v->free_bytes >= floor_bytes(v) || is_directory(v, g)) {
        return true;
    }
    if (m->type == REPL_MESSAGE_COPY_ROWS) {
        return false;
    }
    if (m->index > raft_driver_last_index(g->raft)) {
        return false; /* it follows a dropped one: a refusal would make the leader send both again at once */
    }
    /* Such a leader adds no more mail, but has to commit what it has before it can change the group. */
    bool last_ones = m->full && m->index >= m->commit && v->free_bytes >= floor_bytes(v) / 2;
    return last_ones || !brings_mail(m);
}

/* While mail flows a leader sends no heartbeats, and this follower would stand for election. It should do so only if
 * the group cannot commit without it: a full leader takes no mail. */
static bool keep_as_heartbeat(const struct group *g, struct repl_message *m, uint64_t now_ms)
{
    if (m->type != REPL_MESSAGE_APPEND || m->commit <= raft_driver_last_index(g->raft) ||
        raft_driver_silent_ms(g->raft, now_ms) < g->limits.election_ms / 4) {
        return false;
    }
    m->n_entries = 0;
    m->commit = u64_min(m->commit, m->index); /* it vouches for no later entry of this log */
    return true;
}

bool volume_floor_admits(struct volume *v, const struct group *g, struct repl_message *m, uint64_t now_ms)
{
    if (m->n_entries == 0 && (m->type != REPL_MESSAGE_COPY_ROWS || m->rows.n == 0)) {
        return true;
    }
    if (!has_room_for(v, g, m)) {
        return keep_as_heartbeat(g, m, now_ms);
    }
    v->free_bytes = u64_minus(v->free_bytes, m->entries.n + m->rows.n);
    return true;
}
