/* Leases: which followers have heard this leader, and when it sent what they heard; and the votes that a follower must
 * not give after it has answered a leader. lease.h has the argument. */
#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "replication/raft/lease.h"
#include "replication/raft/raft_driver_internal.h"

/* --- a follower --- */

/* A server that starts with a term of 0 has answered no leader: an answer leaves when its term is durable. */
void raft_lease_started(struct raft_driver *d, const struct raft_start *s)
{
    d->votes_from_ms = s->term == 0 ? 0 : s->now_ms + d->raft.election_timeout;
}

bool raft_lease_defers(const struct raft_driver *d, const struct repl_message *m, uint64_t now_ms)
{
    return m->type == REPL_MESSAGE_VOTE && now_ms < d->votes_from_ms;
}

/* An AppendEntries of the current term or a later one makes its sender the leader and starts the election timeout
 * again, whatever becomes of the entries. */
void raft_lease_heard(struct raft_driver *d, const struct repl_message *m)
{
    if (m->type != REPL_MESSAGE_APPEND || m->term < d->raft.current_term) {
        return;
    }
    if (d->heard_term != m->term || d->heard_from != m->from.v) {
        d->heard_sent_ms = 0; /* another leadership */
    }
    d->heard_sent_ms = u64_max(d->heard_sent_ms, m->sent_ms);
    d->heard_term = m->term;
    d->heard_from = m->from.v;
}

uint64_t raft_lease_echo(const struct raft_driver *d, uint64_t to, uint64_t term)
{
    if (d->heard_from != to || d->heard_term != term) {
        return 0;
    }
    return d->heard_sent_ms;
}

/* The leader's messages say whether it takes leases, whatever this node's own setting is. */
uint64_t raft_lease_promised_ms(const struct raft_driver *d)
{
    return u64_max(d->votes_from_ms, d->heard_sent_ms == 0 ? 0 : d->heard_ms + d->raft.election_timeout);
}

/* --- a leader --- */

void raft_lease_led(struct raft_driver *d)
{
    for (size_t i = 0; i < RAFT_SERVERS_MAX; i++) {
        d->answers[i].sent_ms = 0;
    }
}

static uint64_t heard_by(const struct raft_driver *d, uint64_t server)
{
    for (size_t i = 0; i < RAFT_SERVERS_MAX; i++) {
        if (d->answers[i].from == server) {
            return d->answers[i].sent_ms;
        }
    }
    return 0;
}

/* The latest first. */
static void insert_time(uint64_t *times, size_t n, uint64_t t)
{
    for (size_t i = n; i > 0 && times[i - 1] < t; i--) {
        times[i] = times[i - 1];
        times[i - 1] = t;
    }
}

/* The latest time such that a majority of the voters has heard what was sent then or later; 0: there is none. */
static uint64_t majority_heard(const struct raft_driver *d)
{
    uint64_t times[RAFT_SERVERS_MAX + 1] = {0};
    size_t n_voters = 0;
    size_t others = 0;
    for (unsigned i = 0; i < d->raft.configuration.n && others < RAFT_SERVERS_MAX; i++) {
        const struct raft_server *s = &d->raft.configuration.servers[i];
        if (s->role != RAFT_VOTER) {
            continue;
        }
        n_voters++;
        if (s->id != d->node) {
            times[others] = heard_by(d, s->id);
            insert_time(times, others, times[others]);
            others++;
        }
    }
    if (n_voters < 2) {
        return 0;
    }
    size_t self = n_voters - others; /* 1 when this leader is a voter: it has heard itself */
    return times[n_voters / 2 + 1 - self - 1];
}

uint64_t raft_driver_lease_ms(const struct raft_driver *d)
{
    bool handed_over = d->transfer_term == d->raft.current_term && !planted(PLANT_LEASE_KEPT);
    if (d->lease_ms == 0 || d->raft.state != RAFT_LEADER || handed_over) {
        return 0;
    }
    uint64_t sent_ms = majority_heard(d);
    if (sent_ms == 0) {
        return 0;
    }
    return sent_ms + (planted(PLANT_LEASE_DRIFT) ? d->raft.election_timeout : d->lease_ms);
}
