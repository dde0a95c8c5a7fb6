/* Which cluster is ours, where the configured nodes (seeds) name different ones. A node that has lost its data may have
 * made a cluster of its own, in which nobody has an account. Refresh thread.
 *
 * The choice holds for the life of the process, since sessions and caches know accounts by numbers that mean other
 * accounts in another cluster. */
#include "frontend/backend/nodes_internal.h"
#include "proto/base/log.h"

/* Without a majority, how long the silent seeds are waited for. */
#define WAIT_MS 2000
#define WAIT_ALONE_MS 10000 /* if the cluster has one node only */

/* The nodes that answer for one cluster. */
struct party {
    const struct node *first; /* NULL: there is none */
    unsigned nodes;
    unsigned seeds;
    bool several; /* it has more than one member */
    bool leader;  /* of the directory */
    bool domains;
};

static bool has_answered(const struct node *n)
{
    return node_state(n) == NODE_LIVE && n->said.known;
}

static struct party party_of(const struct nodes *m, const struct u128 *cluster)
{
    struct party p = {.first = NULL};
    for (unsigned i = 0; i < m->n_slots; i++) {
        const struct node *n = &m->nodes[i];
        if (has_answered(n) && u128_eq(&n->said.cluster, cluster)) {
            p.first = p.first == NULL ? n : p.first;
            p.nodes++;
            p.seeds += n->seed;
            p.several = p.several || n->said.several;
            p.leader = p.leader || n->said.leader;
            p.domains = p.domains || n->said.domains;
        }
    }
    return p;
}

static unsigned party_rank(const struct party *p)
{
    return p->seeds * 8 + (p->several ? 4u : 0u) + (p->domains ? 2u : 0u) + (p->leader ? 1u : 0u);
}

/* None if two are equally good. */
static struct party party_best(const struct nodes *m)
{
    struct party best = {.first = NULL};
    const struct u128 *last = NULL; /* as a rule all nodes are one party, which is counted once */
    bool tie = false;
    for (unsigned i = 0; i < m->n_slots; i++) {
        if (!has_answered(&m->nodes[i]) || (last != NULL && u128_eq(last, &m->nodes[i].said.cluster))) {
            continue;
        }
        last = &m->nodes[i].said.cluster;
        const struct party p = party_of(m, last);
        if (party_rank(&p) > party_rank(&best)) {
            best = p;
            tie = false;
        } else if (party_rank(&p) == party_rank(&best) && p.first != best.first) {
            tie = true;
        }
    }
    return tie ? (struct party){.first = NULL} : best;
}

static bool is_majority(const struct nodes *m, const struct party *p)
{
    return 2 * p->seeds > m->n_seeds;
}

static bool is_credible(const struct nodes *m, const struct party *p, uint64_t waited_ms)
{
    if (is_majority(m, p)) {
        return true;
    }
    if (p->several) {
        return p->leader && waited_ms >= WAIT_MS;
    }
    return p->domains && waited_ms >= WAIT_ALONE_MS;
}

static void choose_first(struct nodes *m, const struct party *best, uint64_t now_ms)
{
    if (is_credible(m, best, now_ms - m->best_ms)) {
        m->cluster = best->first->said.cluster;
        m->cluster_known = true;
        nodes_poke(m);
    } else if (!m->undecided_told && now_ms - m->best_ms >= WAIT_MS && best->first != NULL) {
        m->undecided_told = true;
        log_warn("frontend.undecided",
                 "cannot tell yet which cluster to use; waiting until more than half of the nodes in frontend.storage "
                 "report the same cluster id",
                 LOG_STR("rpc", best->first->rpc));
    }
}

/* Nodes of our cluster that are no seeds count too: a seed may be a service's name, which leads to any node. */
static void choose_again(struct nodes *m, const struct party *best, uint64_t now_ms)
{
    const struct party ours = party_of(m, &m->cluster);
    const bool outvoted = is_majority(m, best) && best->nodes > ours.nodes;
    const bool gone = ours.nodes == 0 && is_credible(m, best, now_ms - m->best_ms);
    if (!m->replaced && now_ms - m->best_ms >= WAIT_MS && (outvoted || gone)) {
        __atomic_store_n(&m->replaced, true, __ATOMIC_RELEASE);
        log_warn("frontend.cluster_replaced",
                 "the storage nodes now belong to a different cluster; restarting this process",
                 LOG_STR("rpc", best->first->rpc));
    }
}

void nodes_choose(struct nodes *m, uint64_t now_ms)
{
    const struct party best = party_best(m);
    const struct u128 id = best.first == NULL ? (struct u128){{0}} : best.first->said.cluster;
    if (best.first == NULL || m->best_ms == 0 || !u128_eq(&id, &m->best)) {
        m->best = id;
        m->best_ms = best.first == NULL ? 0 : now_ms;
    }
    if (best.first == NULL) {
        return;
    }
    if (!m->cluster_known) {
        choose_first(m, &best, now_ms);
    } else if (!u128_eq(&id, &m->cluster)) {
        choose_again(m, &best, now_ms);
    }
}
