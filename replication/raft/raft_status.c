/* The state of a Raft server, which the driver's caller may read between steps. */
#include "proto/base/minmax.h"
#include "replication/raft/raft_driver_internal.h"

uint64_t raft_driver_deadline_ms(const struct raft_driver *d)
{
    return u64_min(raft_timeout(&d->raft), raft_driver_failover_ms(d));
}

void raft_driver_inflight_max(struct raft_driver *d, unsigned entries)
{
    raft_set_max_inflight_entries(&d->raft, entries);
}

uint64_t raft_driver_match(const struct raft_driver *d, struct node_id server)
{
    raft_index index = 0;
    return raft_match_index(&d->raft, server.v, &index) == 0 ? index : 0;
}

static struct raft_answer last_answer(const struct raft_driver *d, uint64_t server)
{
    for (size_t i = 0; i < RAFT_SERVERS_MAX; i++) {
        if (d->answers[i].from == server) {
            return d->answers[i];
        }
    }
    return (struct raft_answer){.at_ms = 0};
}

uint64_t raft_driver_answered_ms(const struct raft_driver *d, struct node_id server)
{
    return u64_max(last_answer(d, server.v).at_ms, d->led_from_ms);
}

uint64_t raft_unanswered_since_ms(const struct raft_driver *d)
{
    uint64_t since_ms = UINT64_MAX;
    for (unsigned i = 0; i < d->raft.configuration.n; i++) {
        const uint64_t server = d->raft.configuration.servers[i].id;
        if (server != d->node) {
            since_ms = u64_min(since_ms, last_answer(d, server).at_ms);
        }
    }
    return u64_max(since_ms, d->led_from_ms);
}

uint64_t raft_driver_wanted(const struct raft_driver *d, uint64_t since_ms, uint64_t first)
{
    uint64_t wanted = UINT64_MAX;
    for (unsigned i = 0; d->raft.state == RAFT_LEADER && i < d->raft.configuration.n; i++) {
        struct node_id server = {d->raft.configuration.servers[i].id};
        uint64_t next = raft_driver_match(d, server) + 1;
        if (server.v != d->node && last_answer(d, server.v).at_ms > since_ms && next >= first && next < wanted) {
            wanted = next;
        }
    }
    return wanted;
}

bool raft_driver_needs_full(const struct raft_driver *d, uint64_t since_ms, bool all)
{
    unsigned voters = 0;
    unsigned with_room = 0;
    bool any_full = false;
    for (unsigned i = 0; d->raft.state == RAFT_LEADER && i < d->raft.configuration.n; i++) {
        const struct raft_server *server = &d->raft.configuration.servers[i];
        const struct raft_answer a = last_answer(d, server->id);
        const bool answers = a.at_ms > since_ms;
        if (server->role == RAFT_VOTER) {
            voters++;
            with_room += server->id == d->node || (answers && !a.full);
        }
        any_full = any_full || (answers && a.full && (all || server->role == RAFT_VOTER));
    }
    return any_full && (all || with_room <= voters / 2);
}

size_t raft_driver_servers(const struct raft_driver *d, struct raft_server_info out[RAFT_SERVERS_MAX])
{
    const struct raft_configuration *c = &d->raft.configuration;
    size_t n = u64_min(c->n, RAFT_SERVERS_MAX);
    for (size_t i = 0; i < n; i++) {
        out[i].node.v = c->servers[i].id;
        out[i].role = (enum raft_server_role)c->servers[i].role;
    }
    return n;
}

uint64_t raft_driver_change_index(const struct raft_driver *d)
{
    return d->raft.configuration_uncommitted_index;
}

uint64_t raft_driver_configuration_index(const struct raft_driver *d)
{
    uint64_t uncommitted = d->raft.configuration_uncommitted_index;
    return uncommitted != 0 ? uncommitted : d->raft.configuration_committed_index;
}

uint64_t raft_driver_vote(const struct raft_driver *d)
{
    return raft_voted_for(&d->raft);
}

struct node_id raft_driver_leader(struct raft_driver *d)
{
    struct node_id leader = {0};
    const char *address = NULL;
    raft_id id = 0;
    raft_leader(&d->raft, &id, &address);
    leader.v = id;
    return leader;
}

uint64_t raft_driver_silent_ms(struct raft_driver *d, uint64_t now_ms)
{
    return d->raft.state == RAFT_LEADER ? 0 : now_ms - d->heard_ms;
}

uint64_t raft_driver_heard_ms(const struct raft_driver *d)
{
    return d->raft.state == RAFT_LEADER ? UINT64_MAX : d->heard_ms;
}

bool raft_driver_serves(struct raft_driver *d)
{
    return raft_driver_leads(d) && raft_commit_index(&d->raft) >= d->serves_from;
}

bool raft_driver_leads(struct raft_driver *d)
{
    return raft_state(&d->raft) == RAFT_LEADER;
}

uint64_t raft_driver_term(const struct raft_driver *d)
{
    return raft_current_term(&d->raft);
}

uint64_t raft_driver_last_index(struct raft_driver *d)
{
    return raft_last_index(&d->raft);
}

uint64_t raft_driver_commit_index(const struct raft_driver *d)
{
    return raft_commit_index(&d->raft);
}

bool raft_driver_is_sole(struct raft_driver *d)
{
    const struct raft *r = &d->raft;
    return raft_driver_leads(d) && r->configuration.n == 1 && r->configuration_uncommitted_index == 0;
}
