/* What readers on other threads see of a group. The view is a sequence lock without fences. The writer's stores
 * release: a reader that sees one of them also sees the odd sequence that was stored before it. The reader's loads
 * acquire: its second look at the sequence comes after them. */
#include "proto/base/minmax.h"
#include "replication/group/group_run.h"

static uint64_t view_load(const uint64_t *p)
{
    return __atomic_load_n(p, __ATOMIC_ACQUIRE);
}

static void view_store(uint64_t *p, uint64_t v)
{
    __atomic_store_n(p, v, __ATOMIC_RELEASE);
}

static void view_write(struct group_view *v, const struct group_view *next)
{
    uint64_t sequence = v->sequence;
    __atomic_store_n(&v->sequence, sequence + 1, __ATOMIC_RELAXED);
    view_store(&v->leads_term, next->leads_term);
    view_store(&v->commit, next->commit);
    view_store(&v->alone, next->alone);
    view_store(&v->configuration, next->configuration);
    view_store(&v->lease_ms, next->lease_ms);
    view_store(&v->n_voters, next->n_voters);
    for (size_t i = 0; i < next->n_voters; i++) {
        view_store(&v->voters[i], next->voters[i]);
    }
    view_store(&v->sequence, sequence + 2);
}

bool group_view_read(struct group *g, struct group_view *out)
{
    const struct group_view *v = &g->view;
    uint64_t before;
    do {
        before = view_load(&v->sequence);
        out->leads_term = view_load(&v->leads_term);
        out->commit = view_load(&v->commit);
        out->alone = view_load(&v->alone);
        out->configuration = view_load(&v->configuration);
        out->lease_ms = view_load(&v->lease_ms);
        out->n_voters = view_load(&v->n_voters);
        for (size_t i = 0; i < out->n_voters && i < RAFT_SERVERS_MAX; i++) {
            out->voters[i] = view_load(&v->voters[i]);
        }
    } while ((before & 1) != 0 || __atomic_load_n(&v->sequence, __ATOMIC_RELAXED) != before);
    return out->leads_term != 0;
}

static void take_voters(struct group *g, struct group_view *out)
{
    struct raft_server_info servers[RAFT_SERVERS_MAX];
    size_t n = raft_driver_servers(g->raft, servers);
    for (size_t i = 0; i < n; i++) {
        if (servers[i].role == RAFT_ROLE_VOTER) {
            out->voters[out->n_voters++] = servers[i].node.v;
        }
    }
}

void group_publish_stopped(struct group *g)
{
    const struct group_view none = {.commit = g->view.commit};
    view_store(&g->heard_ms, 0);
    view_write(&g->view, &none);
}

void group_publish(struct group *g)
{
    struct raft_driver *raft = g->raft;
    if (raft == NULL) {
        group_publish_stopped(g);
        return;
    }
    /* Its term has an entry: a message may have raised the term, and a sole voter elects itself without a barrier. */
    bool alone = raft_driver_is_sole(raft) && group_is_durable(g) && g->n_flights == 0 &&
                 g->meta.applied == g->meta.log_last && raft_driver_last_index(raft) == g->meta.log_last &&
                 g->meta.last_term == g->meta.term;
    uint64_t commit = raft_driver_commit_index(raft);
    struct group_view next = {.leads_term = raft_driver_serves(raft) ? raft_driver_term(raft) : 0,
                              .commit = u64_max(commit, g->meta.applied),
                              .alone = alone,
                              .configuration = raft_driver_configuration_index(raft)};
    if (next.leads_term != 0) {
        take_voters(g, &next);
        next.lease_ms = raft_driver_lease_ms(raft);
    }
    view_store(&g->term, raft_driver_term(raft));
    view_store(&g->leader, raft_driver_leader(raft).v);
    view_store(&g->applied, g->meta.applied);
    view_store(&g->last_index, raft_driver_last_index(raft));
    view_store(&g->heard_ms, raft_driver_heard_ms(raft));
    view_write(&g->view, &next);
}
