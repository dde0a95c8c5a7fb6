#include "deploy/program/join/plan.h"

#include "proto/base/assert.h"
#include "proto/base/minmax.h"
#include "proto/base/plant.h"

#define OWN 0 /* the answer from this node's own address */

static struct join_step step_of(enum join_act act, enum join_reason reason)
{
    return (struct join_step){.act = act, .reason = reason, .via = JOIN_NOBODY};
}

static struct join_step wait_for(enum join_reason reason, size_t via)
{
    return (struct join_step){.act = JOIN_WAIT, .reason = reason, .via = via};
}

static struct join_step call_begin(struct join_plan *p, enum join_act act, size_t via, struct node_id node)
{
    p->call = (struct join_step){.act = act, .via = via, .node = node};
    return p->call;
}

static struct join_step call_next(struct join_plan *p, enum join_act act)
{
    p->call.act = act;
    return p->call;
}

/* --- counting --- */

static bool has_cluster(const struct join_answer *a)
{
    return a->state == JOIN_MEMBER || a->state == JOIN_FOREIGN;
}

static bool is_of(const struct join_answer *a, const struct u128 *cluster)
{
    return has_cluster(a) && u128_eq(&a->cluster, cluster);
}

static bool is_self(const struct join_plan *p, const struct join_answer *a)
{
    return a->state != JOIN_SILENT && a->named && u128_eq(&a->run, &p->run);
}

/* The first answer that has a cluster other than `but` (may be NULL). */
static size_t cluster_find(const struct join_survey *s, const struct u128 *but)
{
    for (size_t i = 0; i < s->n; i++) {
        if (has_cluster(&s->answers[i]) && (but == NULL || !is_of(&s->answers[i], but))) {
            return i;
        }
    }
    return JOIN_NOBODY;
}

/* The first answer of a cluster's node. Two addresses may lead to one node. */
static size_t node_find(const struct join_survey *s, const struct u128 *cluster, struct node_id node)
{
    for (size_t i = 0; i < s->n; i++) {
        if (is_of(&s->answers[i], cluster) && s->answers[i].node.v == node.v) {
            return i;
        }
    }
    return JOIN_NOBODY;
}

static size_t nodes_count(const struct join_survey *s, const struct u128 *cluster)
{
    size_t n = 0;
    for (size_t i = 0; i < s->n; i++) {
        n += node_find(s, cluster, s->answers[i].node) == i;
    }
    return n;
}

static bool is_majority(const struct join_survey *s, size_t nodes)
{
    size_t listed = 0;
    for (size_t i = 0; i < s->n; i++) {
        listed += s->answers[i].listed;
    }
    return nodes * 2 > listed;
}

/* An answer of the cluster with the most nodes, other than `but` (may be NULL). */
static size_t largest_find(const struct join_survey *s, const struct u128 *but, size_t *out_nodes)
{
    size_t best = JOIN_NOBODY;
    *out_nodes = 0;
    for (size_t i = 0; i < s->n; i++) {
        const struct join_answer *a = &s->answers[i];
        if (!has_cluster(a) || (but != NULL && is_of(a, but))) {
            continue;
        }
        size_t nodes = nodes_count(s, &a->cluster);
        if (nodes > *out_nodes) {
            best = i;
            *out_nodes = nodes;
        }
    }
    return best;
}

/* The member to call: the directory's leader, else one that can pass calls on to it. This node comes last. */
static size_t via_find(const struct join_survey *s, const struct u128 *cluster)
{
    size_t via = JOIN_NOBODY;
    for (size_t i = 0; i < s->n; i++) {
        const struct join_answer *a = &s->answers[i];
        if (!is_of(a, cluster) || !a->led) {
            continue;
        }
        if (a->leads) {
            return i;
        }
        via = i;
    }
    return via;
}

/* --- founding --- */

/* Why this answer keeps the node from founding. */
static enum join_reason objection(const struct join_plan *p, const struct join_answer *a)
{
    if (planted(a->state == JOIN_SILENT ? PLANT_JOIN_SILENCE : PLANT_JOIN_UNNAMED) && !a->named) {
        return JOIN_REASON_NONE;
    }
    if (a->state == JOIN_SILENT) {
        return JOIN_REASON_SILENT;
    }
    if (!a->named) {
        return JOIN_REASON_MISNAMED;
    }
    if (is_self(p, a)) {
        return JOIN_REASON_NONE;
    }
    if (a->state != JOIN_EMPTY) {
        return JOIN_REASON_BUSY;
    }
    if (a->first) {
        return JOIN_REASON_TWO_FIRST;
    }
    return JOIN_REASON_NONE;
}

static bool first_may_exist(const struct join_survey *s)
{
    for (size_t i = OWN + 1; i < s->n; i++) {
        if (s->answers[i].state == JOIN_SILENT || s->answers[i].first) {
            return true;
        }
    }
    return s->pods != JOIN_PODS_UNUSED;
}

/* The answers of one survey are from different moments: a node may join after its answer, through a member that loses
 * its disk before its own. But a node that is empty twice in the same run was no member in between. So there was a
 * moment between two such surveys without any member, and nobody can have joined since. */
static struct join_step found_when_confirmed(struct join_plan *p, const struct join_survey *s, size_t n_before)
{
    bool same = n_before == s->n;
    for (size_t i = OWN + 1; i < s->n; i++) {
        same = same && u128_eq(&p->empty[i], &s->answers[i].run);
        p->empty[i] = s->answers[i].run;
    }
    p->n_empty = s->n;
    if (same || planted(PLANT_JOIN_ONE_SURVEY)) {
        return step_of(JOIN_FOUND, JOIN_REASON_NONE);
    }
    return step_of(JOIN_SURVEY, JOIN_REASON_NONE);
}

static struct join_step founding_step(struct join_plan *p, const struct join_survey *s, size_t n_before)
{
    if (p->restores) {
        return step_of(JOIN_WAIT, JOIN_REASON_RESTORE);
    }
    if (!s->first && !first_may_exist(s)) {
        return step_of(JOIN_WAIT, JOIN_REASON_NO_FIRST);
    }
    if (!s->first) {
        return step_of(JOIN_WAIT, JOIN_REASON_NOT_FIRST);
    }
    if (s->pods != JOIN_PODS_UNUSED && s->pods != JOIN_PODS_KNOWN && !planted(PLANT_JOIN_PODS_UNKNOWN)) {
        return step_of(JOIN_WAIT, JOIN_REASON_PODS_UNKNOWN);
    }
    for (size_t i = OWN + 1; i < s->n; i++) {
        enum join_reason reason = objection(p, &s->answers[i]);
        if (reason != JOIN_REASON_NONE) {
            return wait_for(reason, i);
        }
    }
    if (s->listened_ms < JOIN_LISTEN_MS) {
        return step_of(JOIN_WAIT, JOIN_REASON_LISTENS);
    }
    return found_when_confirmed(p, s, n_before);
}

/* --- joining --- */

/* A node that is down may only be cut off. It is gone when its address leads to this process. */
static enum join_reason holder_check(const struct join_plan *p, const struct join_survey *s,
                                     const struct join_answer *via)
{
    if (!via->holder_down || node_find(s, &via->cluster, via->holder) != JOIN_NOBODY) {
        return JOIN_REASON_HOLDER_UP;
    }
    if ((!via->holder_here || !is_self(p, &s->answers[OWN])) && !planted(PLANT_JOIN_ALIVE)) {
        return JOIN_REASON_HOLDER_ELSEWHERE;
    }
    return JOIN_REASON_NONE;
}

static enum join_reason why_unled(const struct join_survey *s, const struct u128 *cluster)
{
    for (size_t i = 0; i < s->n; i++) {
        if (is_of(&s->answers[i], cluster) && s->answers[i].leads) {
            return JOIN_REASON_NO_TABLE;
        }
    }
    return JOIN_REASON_NO_LEADER;
}

/* The claim comes first: it is refused if this node may not join at all, before the table has been changed. */
static struct join_step join(struct join_plan *p, const struct join_survey *s)
{
    size_t nodes;
    const struct u128 *cluster = &s->answers[largest_find(s, NULL, &nodes)].cluster;
    if (cluster_find(s, cluster) != JOIN_NOBODY && !is_majority(s, nodes)) {
        return step_of(JOIN_WAIT, JOIN_REASON_TWO_CLUSTERS);
    }
    size_t via = via_find(s, cluster);
    if (via == JOIN_NOBODY) {
        return step_of(JOIN_WAIT, why_unled(s, cluster));
    }
    p->added = false;
    p->holder_why = holder_check(p, s, &s->answers[via]);
    return call_begin(p, JOIN_CLAIM, via, s->answers[via].holder);
}

static struct join_step refused(enum err e)
{
    if (e == ERR_NOT_LEADER || e == ERR_UNAVAILABLE || e == ERR_TIMEOUT || e == ERR_CLOSED) {
        return step_of(JOIN_WAIT, JOIN_REASON_NO_LEADER);
    }
    return (struct join_step){.act = JOIN_WAIT, .reason = JOIN_REASON_REFUSED, .via = JOIN_NOBODY, .refusal = e};
}

static struct join_step wait_for_holder(const struct join_plan *p, enum join_reason reason)
{
    return (struct join_step){.act = JOIN_WAIT, .reason = reason, .via = JOIN_NOBODY, .node = p->call.node};
}

static struct join_step claimed(struct join_plan *p, enum err e)
{
    if (e == OK) {
        return call_next(p, JOIN_ADOPT);
    }
    if (p->added || (e != ERR_NOTFOUND && e != ERR_EXISTS)) {
        return refused(e);
    }
    if (e == ERR_NOTFOUND) {
        return call_next(p, JOIN_ADD);
    }
    if (p->holder_why != JOIN_REASON_NONE) {
        return wait_for_holder(p, p->holder_why);
    }
    if (planted(PLANT_JOIN_NO_MAJORITY)) {
        return call_next(p, JOIN_REMOVE);
    }
    return call_next(p, JOIN_CHECK_SPARE);
}

/* --- a node that has data --- */

static size_t own_count(const struct join_survey *s)
{
    size_t n = nodes_count(s, &s->cluster) + (node_find(s, &s->cluster, s->node) == JOIN_NOBODY);
    for (size_t i = 0; i < s->n; i++) {
        if (is_of(&s->answers[i], &s->cluster)) {
            n = u64_max(n, s->answers[i].up);
        }
    }
    return n;
}

/* Once the node is foreign, silent nodes count for the other cluster: an outage of that one must not start this one. */
static bool is_foreign(const struct join_plan *p, const struct join_survey *s)
{
    size_t others;
    (void)largest_find(s, &s->cluster, &others);
    for (size_t i = OWN + 1; i < s->n && p->foreign; i++) {
        others += s->answers[i].listed && s->answers[i].state == JOIN_SILENT;
    }
    return is_majority(s, others) && others > own_count(s);
}

/* The groups may need the node's vote or its log until they have let it go. */
static struct join_step leave(struct join_plan *p, const struct join_survey *s)
{
    if (s->leaving && !planted(PLANT_JOIN_SCALED_AWAY)) {
        return step_of(JOIN_SERVE, JOIN_REASON_REMOVED_LEAVING);
    }
    if (s->pods == JOIN_PODS_UNKNOWN) {
        return step_of(JOIN_SERVE, JOIN_REASON_REMOVED_PODS_UNKNOWN);
    }
    size_t via = via_find(s, &s->cluster);
    if (via == JOIN_NOBODY) {
        return step_of(JOIN_SERVE, JOIN_REASON_REMOVED_NEEDED);
    }
    return call_begin(p, JOIN_CHECK_LEFT, via, s->node);
}

static struct join_step stay(struct join_plan *p, const struct join_survey *s)
{
    p->sees_other = cluster_find(s, &s->cluster) != JOIN_NOBODY;
    for (size_t i = 0; i < s->n; i++) {
        p->removed = p->removed || (is_of(&s->answers[i], &s->cluster) && s->answers[i].removed);
    }
    if (s->pods == JOIN_PODS_NOT_ASKED && join_wants_pods(p, s->disk)) {
        return step_of(JOIN_SURVEY, JOIN_REASON_NONE);
    }
    p->foreign = is_foreign(p, s);
    if (p->foreign) {
        return step_of(JOIN_WAIT, JOIN_REASON_FOREIGN);
    }
    if (p->removed) {
        return leave(p, s);
    }
    if (p->sees_other) {
        return step_of(JOIN_SERVE, JOIN_REASON_TWO_CLUSTERS);
    }
    return step_of(JOIN_SERVE, JOIN_REASON_NONE);
}

/* --- the steps --- */

bool join_wants_pods(const struct join_plan *p, enum join_disk disk)
{
    return disk != JOIN_DISK_MEMBER || p->sees_other || p->foreign || p->removed;
}

struct join_step join_surveyed(struct join_plan *p, const struct join_survey *s)
{
    const size_t n_before = p->n_empty;
    p->n_empty = 0;
    if (s->disk == JOIN_DISK_MEMBER) {
        return stay(p, s);
    }
    p->sees_cluster = cluster_find(s, NULL) != JOIN_NOBODY;
    if (s->disk == JOIN_DISK_UNFINISHED) {
        return step_of(JOIN_WAIT, JOIN_REASON_UNFINISHED);
    }
    if (s->leaving) {
        return step_of(JOIN_WAIT, JOIN_REASON_LEAVING);
    }
    if (p->sees_cluster) {
        return join(p, s);
    }
    return founding_step(p, s, n_before);
}

struct join_step join_called(struct join_plan *p, enum err result)
{
    if (p->call.act == JOIN_CLAIM) {
        return claimed(p, result);
    }
    if (p->call.act == JOIN_CHECK_LEFT && result != OK) {
        return step_of(JOIN_SERVE, JOIN_REASON_REMOVED_NEEDED);
    }
    if (p->call.act == JOIN_CHECK_SPARE && result == ERR_EXISTS) {
        return wait_for_holder(p, JOIN_REASON_HOLDER_UP);
    }
    if (p->call.act == JOIN_CHECK_SPARE && result != OK) {
        return wait_for_holder(p, JOIN_REASON_HOLDER_NEEDED);
    }
    if (result != OK) {
        return refused(result);
    }
    if (p->call.act == JOIN_CHECK_LEFT) {
        return call_next(p, JOIN_SET_ASIDE);
    }
    if (p->call.act == JOIN_CHECK_SPARE) {
        return call_next(p, JOIN_REMOVE);
    }
    if (p->call.act == JOIN_REMOVE) {
        return call_next(p, JOIN_ADD);
    }
    ASSERT(p->call.act == JOIN_ADD);
    p->added = true;
    return call_next(p, JOIN_CLAIM);
}

enum join_state join_own_state(const struct join_plan *p, enum join_disk disk)
{
    if (disk == JOIN_DISK_MEMBER && p->foreign) {
        return JOIN_FOREIGN;
    }
    if (disk == JOIN_DISK_MEMBER || (p->sees_cluster && !planted(PLANT_JOIN_UNTOLD))) {
        return JOIN_JOINING;
    }
    if (disk == JOIN_DISK_UNFINISHED || p->restores) {
        return JOIN_RESTORING;
    }
    return JOIN_EMPTY;
}

/* --- groups --- */

enum err join_group_spare(const struct join_server *servers, size_t n, struct node_id node)
{
    size_t voters = 0;
    size_t up = 0;
    for (size_t i = 0; i < n; i++) {
        if (servers[i].node.v == node.v && !servers[i].down) {
            return ERR_EXISTS;
        }
        voters += servers[i].voter;
        up += servers[i].voter && !servers[i].down;
    }
    if (up * 2 <= voters) {
        return ERR_UNAVAILABLE;
    }
    return OK;
}

enum err join_group_left(const struct join_server *servers, size_t n, struct node_id node)
{
    for (size_t i = 0; i < n; i++) {
        if (servers[i].node.v == node.v) {
            return ERR_EXISTS;
        }
    }
    return OK;
}
