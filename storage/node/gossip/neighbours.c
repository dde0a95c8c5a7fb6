/* Chooses the neighbours that a node asks. The members lie on three rings, each in the order of another hash of their
 * ids, and a node's neighbours are the nodes on either side of it. So it is asked by as many as it asks, a node that
 * comes or goes changes the neighbours of six others only, and a change reaches a thousand nodes in about six steps.
 * While a neighbour does not answer, the node behind it is asked as well. */
#include <string.h>

#include "proto/base/bytes.h"
#include "proto/base/hash.h"
#include "proto/base/minmax.h"
#include "storage/node/gossip/gossip_internal.h"

/* A neighbour is kept so long after others have taken its place. Those may be new, and hear nobody else yet. */
#define KEEP_MS 8000

static uint64_t ring_place(size_t ring, struct node_id id)
{
    uint8_t bytes[16];
    put_le64(bytes, id.v);
    put_le64(bytes + 8, ring);
    return hash_stable(bytes, sizeof(bytes));
}

static bool is_other(const struct gossip *x, const struct member *m)
{
    return m != x->self && member_is_listed(m);
}

/* Even walks go round their ring one way, odd ones the other. */
static void walk_plan(struct gossip *x, size_t number)
{
    struct member **walk = x->walks[number];
    uint64_t distances[GOSSIP_WALK_MAX] = {0};
    const uint64_t own = ring_place(number / 2, x->cfg.self);
    for (size_t i = 0; i < x->n_members; i++) {
        struct member *m = x->members[i];
        if (!is_other(x, m) || !m->row.callable) {
            continue;
        }
        const uint64_t place = ring_place(number / 2, m->id);
        uint64_t distance = number % 2 == 0 ? place - own : own - place;
        for (size_t k = 0; k < GOSSIP_WALK_MAX && m != NULL; k++) {
            if (walk[k] == NULL || distance < distances[k]) {
                struct member *further = walk[k];
                const uint64_t its_distance = distances[k];
                walk[k] = m;
                distances[k] = distance;
                m = further;
                distance = its_distance;
            }
        }
    }
}

void neighbours_plan(struct gossip *x)
{
    memset(x->walks, 0, sizeof(x->walks));
    x->asks_all = x->older_programs || x->n_listed <= GOSSIP_NEIGHBOURS + 1;
    for (size_t i = 0; i < GOSSIP_NEIGHBOURS && !x->asks_all; i++) {
        walk_plan(x, i);
    }
}

bool neighbour_answers(const struct member *m, uint64_t now_ms)
{
    const struct watch *w = &m->watch;
    return w->on && w->heard && u64_minus(now_ms, w->heard_ms) <= watch_timeout_ms(w);
}

/* A node is given time to answer before the next one is added, but one that is a neighbour already stays so long. */
static void walk_choose(struct member *const *walk, uint64_t now_ms)
{
    bool failed = true;
    for (size_t k = 0; k < GOSSIP_WALK_MAX && walk[k] != NULL && (failed || walk[k]->watch.on); k++) {
        struct member *m = walk[k];
        m->watch.stays = true;
        if (neighbour_answers(m, now_ms)) {
            return;
        }
        failed = m->now.down || (m->watch.on && now_ms - m->watch.since_ms >= GOSSIP_CUT_MS);
    }
}

void neighbours_choose(struct gossip *x, uint64_t now_ms)
{
    for (size_t i = 0; i < GOSSIP_NEIGHBOURS; i++) {
        walk_choose(x->walks[i], now_ms);
    }
    for (size_t i = 0; i < x->n_members; i++) {
        struct member *m = x->members[i];
        /* A node without an RPC address cannot be asked, and each other node watches its link. */
        const bool chosen = m->watch.stays || x->asks_all || !m->row.callable;
        const bool kept = neighbour_answers(m, now_ms) && now_ms - m->watch.chosen_ms < KEEP_MS;
        const bool on = is_other(x, m) && (chosen || kept);
        if (on != m->watch.on) {
            m->watch = (struct watch){.on = on, .since_ms = now_ms};
        }
        if (chosen) {
            m->watch.chosen_ms = now_ms;
        }
        m->watch.stays = false;
    }
}
