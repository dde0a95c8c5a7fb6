/* An election that does not wait for the election timeout, because the leader's connection has closed (README.md,
 * "Failover"). Only the times change at which a server forgets its leader and asks for pre-votes. */
#include "proto/base/minmax.h"
#include "replication/raft/raft_driver_internal.h"

#define SLOTS_PER_TIMEOUT 20 /* a slot lasts 50 ms by default */
#define REDIAL_SLOTS 3       /* a leader that lives has dialed three times by then */
#define TRY_TIMEOUTS 2       /* by then a voter that has not seen the connection close has forgotten the leader too */

static uint64_t slot_ms(const struct raft_driver *d)
{
    return u64_max(d->raft.election_timeout / SLOTS_PER_TIMEOUT, 1);
}

/* A new term ends it: the library's candidate repeats a vote without a pre-vote, which must not happen in haste. */
static bool is_under_way(const struct raft_driver *d)
{
    return d->failover.leader != 0 && d->failover.term == d->raft.current_term && d->raft.state != RAFT_LEADER;
}

/* The voters without the lost leader. *out_below: how many of them have an id below `node`. */
static unsigned count_voters(const struct raft_driver *d, uint64_t node, unsigned *out_below)
{
    unsigned n = 0;
    *out_below = 0;
    for (unsigned i = 0; i < d->raft.configuration.n; i++) {
        const struct raft_server *s = &d->raft.configuration.servers[i];
        if (s->role == RAFT_VOTER && s->id != d->failover.leader) {
            n++;
            *out_below += s->id < node;
        }
    }
    return n;
}

/* The voter's place in the order of the candidates, from 0. */
static uint64_t rank_of(const struct raft_driver *d, uint64_t node)
{
    unsigned below;
    const unsigned n = count_voters(d, node, &below);
    return n == 0 ? 0 : ((uint64_t)below + d->failover.rotation) % n;
}

/* In which each voter has one slot. 0: the voters that are left cannot elect anybody. */
static uint64_t round_ms(const struct raft_driver *d)
{
    unsigned below;
    const unsigned n = count_voters(d, d->node, &below);
    return n < 2 ? 0 : n * slot_ms(d);
}

void raft_driver_link_closed(struct raft_driver *d, uint64_t now_ms, struct node_id peer, uint32_t rotation)
{
    if (is_under_way(d) || d->raft.state != RAFT_FOLLOWER || d->raft.follower_state.current_leader.id != peer.v) {
        return;
    }
    struct raft_failover *f = &d->failover;
    const uint64_t forget_ms = u64_max(now_ms + REDIAL_SLOTS * slot_ms(d), raft_lease_promised_ms(d));
    *f = (struct raft_failover){.leader = peer.v,
                                .term = d->raft.current_term,
                                .rotation = rotation,
                                .forget_ms = forget_ms,
                                .until_ms = forget_ms + (uint64_t)TRY_TIMEOUTS * d->raft.election_timeout};
    /* One slot passes first, as the other voters may have seen their connections close a little later. */
    f->stand_ms = forget_ms + (1 + rank_of(d, d->node)) * slot_ms(d);
}

void raft_driver_link_resumed(struct raft_driver *d, struct node_id peer)
{
    if (d->failover.leader == peer.v) {
        d->failover.leader = 0;
    }
}

uint64_t raft_driver_failover_ms(const struct raft_driver *d)
{
    return is_under_way(d) ? u64_min(d->failover.forget_ms, d->failover.stand_ms) : UINT64_MAX;
}

/* The library looks at the address to see whether it has a leader to acknowledge entries to. */
void raft_forget_leader(struct raft_driver *d)
{
    if (d->raft.state == RAFT_FOLLOWER) {
        raft_free(d->raft.follower_state.current_leader.address);
        d->raft.follower_state.current_leader.address = NULL;
        d->raft.follower_state.current_leader.id = 0;
    }
}

void raft_failover_timeout(struct raft_driver *d, uint64_t now_ms)
{
    struct raft_failover *f = &d->failover;
    if (now_ms < raft_driver_failover_ms(d)) {
        return;
    }
    f->forget_ms = UINT64_MAX;
    raft_forget_leader(d);
    if (now_ms >= f->until_ms || round_ms(d) == 0) {
        f->leader = 0;
        return;
    }
    if (now_ms < f->stand_ms) {
        return;
    }
    f->stand_ms = now_ms + round_ms(d);
    f->yields = false;
    /* The library draws a new timeout in this step, also if the server cannot stand. */
    if (d->raft.state == RAFT_FOLLOWER) {
        d->raft.follower_state.randomized_election_timeout = 0;
    } else {
        d->raft.candidate_state.randomized_election_timeout = 0;
    }
}

/* Two voters that ask at the same time would grant each other's pre-votes, and then split the vote. So a voter that
 * grants one lets a round pass, and the later of the two in the order gives up its own request. */
static void make_way(struct raft_driver *d, struct node_id candidate, uint64_t now_ms)
{
    struct raft_failover *f = &d->failover;
    f->stand_ms = u64_max(f->stand_ms, now_ms + round_ms(d));
    f->yields = f->yields || rank_of(d, candidate.v) < rank_of(d, d->node);
}

void raft_failover_received(struct raft_driver *d, const struct repl_message *m, const struct raft_driver_update *u,
                            uint64_t now_ms)
{
    if (!is_under_way(d)) {
        return;
    }
    if ((m->type == REPL_MESSAGE_APPEND || m->type == REPL_MESSAGE_SNAPSHOT) && m->term == d->raft.current_term) {
        d->failover.leader = 0;
    } else if (m->type == REPL_MESSAGE_VOTE && u->n_messages > 0 && u->messages[0].granted) {
        make_way(d, m->from, now_ms);
    }
}

bool raft_failover_yields(const struct raft_driver *d, const struct repl_message *m)
{
    return m->type == REPL_MESSAGE_VOTE_RESULT && m->granted && is_under_way(d) && d->failover.yields;
}
