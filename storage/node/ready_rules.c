#include "storage/node/ready_rules.h"

#include "proto/base/minmax.h"

#define BEHIND_MS_MAX 5000

/* group->n if the node is not in it. */
static size_t server_of(const struct node_group_info *group, struct node_id node)
{
    size_t i = 0;
    while (i < group->n && group->servers[i].node.v != node.v) {
        i++;
    }
    return i;
}

void ready_progress_update(struct ready_progress *p, const struct node_group_info *group, struct node_id self,
                           uint64_t now_ms)
{
    const size_t own = server_of(group, self);
    if (own == group->n) {
        *p = (struct ready_progress){.caught_up = false};
        return;
    }
    const uint64_t behind = group->servers[own].behind;
    const bool has_goal = p->goal_ms != 0;
    const bool reached = has_goal && u64_minus(group->log_last, behind) >= p->goal;
    const bool recent = has_goal && now_ms - p->goal_ms <= BEHIND_MS_MAX;
    p->caught_up = behind == 0 || (recent && (reached || p->caught_up));
    if (behind == 0 || reached || !has_goal) {
        p->goal = group->log_last;
        p->goal_ms = now_ms;
    }
}

static size_t voters_count(const struct node_group_info *group, size_t *out_up)
{
    size_t n = 0;
    *out_up = 0;
    for (size_t i = 0; i < group->n; i++) {
        n += group->servers[i].voter;
        *out_up += group->servers[i].voter && !group->servers[i].down;
    }
    return n;
}

/* A node that has been ready stays so while it takes a replica that no majority waits for, as when shards are spread
 * anew. Otherwise one new node would make all of them unready for hours. */
static bool standby_matters(const struct ready_shard *s, size_t voters_up)
{
    if (s->was_ready) {
        return s->wanted && voters_up < s->wanted_voters;
    }
    return s->wanted || s->directory;
}

static enum ready_fault links_evaluate(const struct ready_shard *s, struct node_id *out_other)
{
    const struct node_group_info *g = s->group;
    for (size_t i = 0; i < g->n; i++) {
        if (g->servers[i].voter && !g->servers[i].down && g->servers[i].node.v != s->self.v && !s->linked[i]) {
            *out_other = g->servers[i].node;
            return READY_NO_LINK;
        }
    }
    return READY_FINE;
}

enum ready_fault ready_evaluate(const struct ready_shard *s, struct node_id *out_other)
{
    const struct node_group_info *g = s->group;
    const size_t own = server_of(g, s->self);
    size_t voters_up;
    const size_t voters = voters_count(g, &voters_up);
    if (own == g->n) {
        return s->directory || standby_matters(s, voters_up) ? READY_NO_REPLICA : READY_FINE;
    }
    const bool votes = g->servers[own].voter;
    if (!votes && !standby_matters(s, voters_up)) {
        return READY_FINE;
    }
    if (g->servers[own].down || !s->hears_leader) {
        return READY_NOT_REACHED;
    }
    if (!s->caught_up) {
        return READY_BEHIND;
    }
    if (!votes && s->wanted && voters < s->wanted_voters) {
        return READY_NO_VOTE;
    }
    return links_evaluate(s, out_other);
}

bool ready_is_needed(const struct node_group_info *group, struct node_id self)
{
    const size_t own = server_of(group, self);
    size_t up;
    const size_t voters = voters_count(group, &up);
    return own < group->n && group->servers[own].voter && up < voters && up <= voters / 2 + 1;
}
