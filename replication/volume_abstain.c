/* A volume that is an older copy of itself may have forgotten votes and entries. Its replicas take no part in elections
 * until each has the log of a leader that has a majority without it. */
#include "proto/base/plant.h"
#include "replication/volume_run.h"

/* In election timeouts. */
#define IGNORING_TIMEOUTS 3 /* a leader without a majority steps down within two */
#define SILENT_TIMEOUTS 4   /* a leader or a candidate would have written by then */

void volume_abstain(struct volume *v)
{
    __atomic_add_fetch(&v->health.rollbacks, 1, __ATOMIC_RELEASE);
}

static uint64_t rollbacks_of(const struct volume *v)
{
    return __atomic_load_n(&v->health.rollbacks, __ATOMIC_ACQUIRE);
}

bool volume_abstains(const struct volume *v)
{
    return __atomic_load_n(&v->health.rollbacks_healed, __ATOMIC_ACQUIRE) != rollbacks_of(v);
}

/* Of two voters, the other one has all that is committed, and nobody is elected without its vote. */
static bool has_few_voters(const struct group *g)
{
    struct raft_server_info servers[RAFT_SERVERS_MAX];
    size_t voters = 0;
    for (size_t i = g->raft != NULL ? raft_driver_servers(g->raft, servers) : 0; i > 0; i--) {
        voters += servers[i - 1].role == RAFT_ROLE_VOTER;
    }
    return voters == 1 || voters == 2;
}

static bool has_to_catch_up(struct group *g, uint64_t rollbacks, uint64_t now_ms)
{
    struct group_abstention *a = &g->health.abstention;
    if (a->rollbacks != rollbacks) {
        *a = (struct group_abstention){.rollbacks = rollbacks, .heard_ms = now_ms};
    }
    return rollbacks != 0 && !a->has_caught_up && !has_few_voters(g);
}

bool volume_abstain_drops(struct volume *v, struct group *g, const struct repl_message *m, uint64_t now_ms)
{
    struct group_abstention *a = &g->health.abstention;
    if (m->type > REPL_MESSAGE_TIMEOUT_NOW || !has_to_catch_up(g, rollbacks_of(v), now_ms)) {
        return false;
    }
    a->heard_ms = now_ms;
    if ((m->type != REPL_MESSAGE_APPEND && m->type != REPL_MESSAGE_SNAPSHOT) || m->term < a->term) {
        return !planted(PLANT_ROLLBACK_VOTES);
    }
    if (m->term > a->term) {
        a->term = m->term;
        a->ignores_until_ms = now_ms + (uint64_t)IGNORING_TIMEOUTS * g->limits.election_ms;
    }
    if (now_ms < a->ignores_until_ms) {
        return !planted(PLANT_ROLLBACK_VOTES);
    }
    a->has_caught_up = m->type == REPL_MESSAGE_APPEND && m->term == raft_driver_term(g->raft) &&
                       g->meta.last_term == m->term && raft_driver_last_index(g->raft) >= m->commit;
    return false;
}

/* The empty replica of a group that goes on without this node never catches up. */
static bool is_unused(const struct group *g, uint64_t now_ms)
{
    return g->state == GROUP_RUNNING && g->meta.log_last == 0 &&
           now_ms >= g->health.abstention.heard_ms + (uint64_t)SILENT_TIMEOUTS * g->limits.election_ms;
}

void volume_abstain_turn(struct volume *v, uint64_t now_ms)
{
    const uint64_t rollbacks = rollbacks_of(v);
    bool waits = false;
    if (rollbacks == v->health.rollbacks_healed) {
        return;
    }
    for (size_t i = 0; i < v->n_groups; i++) {
        waits = (has_to_catch_up(v->groups[i], rollbacks, now_ms) && !is_unused(v->groups[i], now_ms)) || waits;
    }
    if (!waits) {
        __atomic_store_n(&v->health.rollbacks_healed, rollbacks, __ATOMIC_RELEASE);
    }
}
