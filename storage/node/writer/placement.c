#include "storage/node/writer/placement.h"

#include "proto/base/among.h"
#include "proto/base/bytes.h"
#include "proto/base/hash.h"

#define DIRECTORY 0
#define OVERLAP_ZONE (RAFT_SERVERS_MAX + 1) /* more than all overlaps of hosts together */

/* What a decision is made from. */
struct view {
    const struct volume_status *st;
    const struct placement_table *t;
    struct node_id self;
    struct shard_id shard;
    struct placement_wanted wanted;
    size_t target; /* the planner has yet to see to the shard if `wanted` has another number */
};

const struct placement_node *placement_node_find(const struct placement_table *t, struct node_id id)
{
    size_t low = 0;
    size_t high = t->n;
    while (low < high) {
        const size_t middle = (low + high) / 2;
        if (t->nodes[middle].id.v < id.v) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    if (low == t->n || t->nodes[low].id.v != id.v) {
        return NULL;
    }
    return &t->nodes[low];
}

static bool is_up(const struct placement_table *t, struct node_id id)
{
    const struct placement_node *n = placement_node_find(t, id);
    return n != NULL && n->up;
}

struct placement_node placement_node_of(const struct node_table_row *row)
{
    return (struct placement_node){
        .id = row->id, .draining = row->draining, .away = row->away, .zone = row->zone, .host = row->host};
}

static bool same_host(const struct placement_node *a, const struct placement_node *b)
{
    return a->host != 0 && a->host == b->host;
}

size_t placement_overlap(const struct placement_node *a, const struct placement_node *b)
{
    return (a->zone != 0 && a->zone == b->zone ? OVERLAP_ZONE : 0u) + (same_host(a, b) ? 1u : 0u);
}

/* --- where a shard belongs --- */

/* Rendezvous hashing: what a node draws for a shard does not depend on the other nodes. */
static uint64_t draw(struct shard_id shard, struct node_id id)
{
    uint8_t key[12];
    put_le32(key, shard.v);
    put_le64(key + 4, id.v);
    return hash_stable(key, sizeof(key));
}

static bool is_wanted(const struct placement_wanted *w, struct node_id id)
{
    for (size_t i = 0; i < w->n; i++) {
        if (w->nodes[i].v == id.v) {
            return true;
        }
    }
    return false;
}

static size_t overlap_with_wanted(const struct placement_table *t, const struct placement_wanted *w,
                                  const struct placement_node *node)
{
    size_t n = 0;
    for (size_t i = 0; i < w->n; i++) {
        n += placement_overlap(placement_node_find(t, w->nodes[i]), node);
    }
    return n;
}

/* Whether the node may be chosen, and has not been yet. */
static bool is_free(const struct placement_node *n, bool away, const struct placement_wanted *w)
{
    return !n->draining && n->away == away && !is_wanted(w, n->id);
}

const struct node_table_pin *placement_pin_of(const struct placement_table *t, struct shard_id shard)
{
    static const struct node_table_pin none;
    return t->pins != NULL ? &t->pins[shard.v] : &none;
}

static const struct placement_node *pin_next(const struct placement_table *t, struct shard_id shard, bool away,
                                             const struct placement_wanted *w)
{
    const struct node_table_pin *pin = placement_pin_of(t, shard);
    for (size_t i = 0; i < pin->n; i++) {
        const struct placement_node *n = placement_node_find(t, (struct node_id){pin->nodes[i]});
        if (n != NULL && is_free(n, away, w)) {
            return n;
        }
    }
    return NULL;
}

/* The highest draw in the zones, and then on the hosts, that have the fewest nodes so far. NULL: there is none left. */
static const struct placement_node *draw_next(const struct placement_table *t, struct shard_id shard, bool away,
                                              const struct placement_wanted *w)
{
    const struct placement_node *best = NULL;
    size_t least = 0;
    for (size_t i = 0; i < t->n; i++) {
        const struct placement_node *n = &t->nodes[i];
        if (!is_free(n, away, w)) {
            continue;
        }
        size_t shared = overlap_with_wanted(t, w, n);
        if (best == NULL || shared < least || (shared == least && draw(shard, n->id) > draw(shard, best->id))) {
            best = n;
            least = shared;
        }
    }
    return best;
}

/* A draining node stays until the planner has found another, so that the shard is copied only once. */
static const struct placement_node *plan_next(const struct placement_table *t, struct shard_id shard, bool away,
                                              const struct placement_wanted *w)
{
    const struct node_table_plan *plan = &t->plans[shard.v];
    for (size_t i = 0; i < plan->n; i++) {
        const struct placement_node *n = placement_node_find(t, (struct node_id){plan->nodes[i]});
        if (n != NULL && n->away == away && !is_wanted(w, n->id)) {
            return n;
        }
    }
    return NULL;
}

static const struct placement_node *wanted_next(const struct placement_table *t, struct shard_id shard, bool away,
                                                const struct placement_wanted *w)
{
    const struct placement_node *pinned = pin_next(t, shard, away, w);
    if (pinned != NULL) {
        return pinned;
    }
    if (t->plans != NULL) {
        return plan_next(t, shard, away, w);
    }
    return draw_next(t, shard, away, w);
}

size_t placement_target(const struct placement_table *t, const struct node_table_pin *pin)
{
    const size_t most = pin->n != 0 ? pin->n : t->replicas;
    size_t n = 0;
    for (size_t i = 0; i < t->n && n < most; i++) {
        n += !t->nodes[i].draining;
    }
    return n;
}

/* An even number of voters survives no more failures than one less: two nodes are one voter and its standby. */
static size_t voters_among(size_t nodes)
{
    return nodes - (nodes > 0 && nodes % 2 == 0);
}

void placement_wanted(const struct placement_table *t, struct shard_id shard, struct placement_wanted *out)
{
    const size_t pinned = placement_pin_of(t, shard)->n;
    const size_t unpinned = t->plans != NULL ? PLACEMENT_VOTERS_MAX : t->replicas;
    const size_t max = pinned != 0 ? pinned : unpinned;
    memset(out, 0, sizeof(*out));
    for (int away = 0; away <= 1; away++) {
        const struct placement_node *n;
        while (out->n < max && (n = wanted_next(t, shard, away != 0, out)) != NULL) {
            out->nodes[out->n++] = n->id;
            out->here += away == 0;
        }
    }
    out->voters = voters_among(out->n);
}

bool placement_expects(const struct placement_table *t, struct shard_id shard, struct node_id id, size_t *out_voters)
{
    static const struct node_table_pin most = {.n = PLACEMENT_VOTERS_MAX + 1};
    const struct placement_node *n = placement_node_find(t, id);
    const size_t target = placement_target(t, placement_pin_of(t, shard));
    struct placement_wanted wanted;
    placement_wanted(t, shard, &wanted);
    *out_voters = voters_among(target);
    return n != NULL && !n->draining && (is_wanted(&wanted, id) || placement_target(t, &most) == target);
}

/* Whether the node is to keep a replica of the directory even without a vote. */
static bool keeps_directory(const struct placement_table *t, struct node_id id)
{
    return t->plans == NULL || t->plans[DIRECTORY].n == 0 ||
           u64_is_among(t->plans[DIRECTORY].nodes, t->plans[DIRECTORY].n, id.v) ||
           u64_is_among(t->standbys->nodes, t->standbys->n, id.v);
}

bool placement_has_directory(const struct placement_table *t, struct node_id id)
{
    struct placement_wanted wanted;
    placement_wanted(t, (struct shard_id){DIRECTORY}, &wanted);
    return is_wanted(&wanted, id) || keeps_directory(t, id);
}

/* --- the group as it is --- */

static size_t server_find(const struct volume_status *st, struct node_id id)
{
    size_t i = 0;
    while (i < st->n_servers && st->servers[i].node.v != id.v) {
        i++;
    }
    return i;
}

static bool is_voter(const struct view *v, size_t server)
{
    return v->st->servers[server].role == RAFT_ROLE_VOTER;
}

static bool belongs(const struct view *v, size_t server)
{
    return is_wanted(&v->wanted, v->st->servers[server].node);
}

/* Whether the server counts as one of the wanted voters. If its node is away it does not, as long as there are enough
 * others. */
static bool stands(const struct view *v, size_t server)
{
    const struct placement_node *n = placement_node_find(v->t, v->st->servers[server].node);
    return belongs(v, server) && !(n->away && v->wanted.here >= v->wanted.voters);
}

static size_t voters_count(const struct volume_status *st)
{
    size_t n = 0;
    for (size_t i = 0; i < st->n_servers; i++) {
        n += st->servers[i].role == RAFT_ROLE_VOTER;
    }
    return n;
}

static size_t wanted_voters_count(const struct view *v)
{
    size_t n = 0;
    for (size_t i = 0; i < v->st->n_servers; i++) {
        n += is_voter(v, i) && stands(v, i);
    }
    return n;
}

/* A server that lacks entries before the log's first needs a copy, however few they are. */
bool placement_caught_up(const struct volume_status *st, size_t server)
{
    return st->match[server] + PLACEMENT_BEHIND_MAX >= st->log_last && st->match[server] + 1 >= st->log_first;
}

static bool all_caught_up(const struct volume_status *st)
{
    for (size_t i = 0; i < st->n_servers; i++) {
        if (!placement_caught_up(st, i)) {
            return false;
        }
    }
    return true;
}

/* --- steps --- */

static void change_begin(const struct view *v, struct placement_step *out)
{
    out->act = PLACEMENT_CHANGE;
    out->n_servers = v->st->n_servers;
    memcpy(out->servers, v->st->servers, v->st->n_servers * sizeof(v->st->servers[0]));
}

static void change_role(const struct view *v, size_t server, enum raft_server_role role, struct placement_step *out)
{
    change_begin(v, out);
    out->servers[server].role = role;
}

static void change_remove(const struct view *v, size_t server, struct placement_step *out)
{
    change_begin(v, out);
    out->servers[server] = out->servers[--out->n_servers];
}

static void hand_over(struct node_id to, struct placement_step *out)
{
    out->act = PLACEMENT_TRANSFER;
    out->to = to;
}

static bool is_ailing(const struct view *v, struct node_id id)
{
    const struct placement_node *n = placement_node_find(v->t, id);
    return n != NULL && n->ailing;
}

static bool may_lead(const struct view *v, size_t server)
{
    return is_voter(v, server) && stands(v, server);
}

/* A voter that is up and not ailing. */
static bool leads_well(const struct view *v, size_t server)
{
    struct node_id id = v->st->servers[server].node;
    return may_lead(v, server) && is_up(v->t, id) && !is_ailing(v, id);
}

/* The node that the shard's pin or else its plan wants to lead; 0: neither names one of the shard's nodes. */
static struct node_id named_leader(const struct view *v)
{
    const struct node_id pinned = {placement_pin_of(v->t, v->shard)->leader};
    if (v->t->plans == NULL) {
        return (struct node_id){0};
    }
    if (is_wanted(&v->wanted, pinned)) {
        return pinned;
    }
    const struct node_id planned = {v->t->plans[v->shard.v].leader};
    return is_wanted(&v->wanted, planned) ? planned : (struct node_id){0};
}

/* Whether a server is skipped when a leader is chosen. An ailing leader looks for a server that is up and well now, and
 * so does one that stands in for a named leader; other leaders only skip ailing ones. */
static bool is_passed_by(const struct view *v, size_t server)
{
    if (is_ailing(v, v->self) || named_leader(v).v != 0) {
        return !leads_well(v, server);
    }
    return is_ailing(v, v->st->servers[server].node);
}

/* The first server from order[first] on that is not skipped; order[first] itself when all are. */
static size_t first_well(const struct view *v, const size_t *order, size_t n, size_t first)
{
    for (size_t i = 0; i < n; i++) {
        size_t server = order[(first + i) % n];
        if (!is_passed_by(v, server)) {
            return server;
        }
    }
    return order[first];
}

/* The server that should lead: the one that the shard's pin or plan names. While that one cannot, this one goes on.
 * Otherwise it is one of the wanted voters, chosen by the shard's number, so that leaders are spread and all nodes
 * agree on them. Returns n_servers when there is none. */
static size_t preferred(const struct view *v)
{
    const struct volume_status *st = v->st;
    const struct node_id named = named_leader(v);
    const struct node_id first[] = {{placement_pin_of(v->t, v->shard)->leader}, named, named.v != 0 ? v->self : named};
    size_t order[RAFT_SERVERS_MAX];
    size_t n = 0;
    for (size_t i = 0; i < sizeof(first) / sizeof(first[0]); i++) {
        const size_t server = server_find(st, first[i]);
        if (server < st->n_servers && leads_well(v, server)) {
            return server;
        }
    }
    for (size_t i = 0; i < st->n_servers; i++) {
        size_t at = n;
        if (!may_lead(v, i)) {
            continue;
        }
        for (; at > 0 && st->servers[order[at - 1]].node.v > st->servers[i].node.v; at--) {
            order[at] = order[at - 1];
        }
        order[at] = i;
        n++;
    }
    if (n == 0) {
        return st->n_servers;
    }
    return first_well(v, order, n, v->shard.v % n);
}

/* A server whose node was removed leaves; a leader hands over first. */
static bool decide_gone(const struct view *v, struct placement_step *out)
{
    for (size_t i = 0; i < v->st->n_servers; i++) {
        struct node_id id = v->st->servers[i].node;
        if (placement_node_find(v->t, id) != NULL || id.v > v->t->highest.v) {
            continue;
        }
        if (id.v != v->self.v) {
            change_remove(v, i, out);
            return true;
        }
        if (voters_count(v->st) > 1) {
            hand_over((struct node_id){0}, out);
            return true;
        }
    }
    return false;
}

static bool may_vote(const struct view *v, size_t server)
{
    return !is_voter(v, server) && stands(v, server) && is_up(v->t, v->st->servers[server].node) &&
           placement_caught_up(v->st, server);
}

/* Of two servers that belong in the group. */
static size_t servers_overlap(const struct view *v, size_t a, size_t b)
{
    return placement_overlap(placement_node_find(v->t, v->st->servers[a].node),
                             placement_node_find(v->t, v->st->servers[b].node));
}

static size_t overlap_with_voters(const struct view *v, size_t server)
{
    size_t n = 0;
    for (size_t i = 0; i < v->st->n_servers; i++) {
        if (i != server && is_voter(v, i) && stands(v, i)) {
            n += servers_overlap(v, i, server);
        }
    }
    return n;
}

static bool decide_promote(const struct view *v, struct placement_step *out)
{
    if (wanted_voters_count(v) >= v->wanted.voters) {
        return false;
    }
    for (size_t i = 0; i < v->st->n_servers; i++) {
        if (may_vote(v, i)) {
            change_role(v, i, RAFT_ROLE_VOTER, out);
            return true;
        }
    }
    return false;
}

static bool is_missing(const struct view *v, const struct placement_node *n)
{
    return n->up && server_find(v->st, n->id) == v->st->n_servers;
}

static void change_add(const struct view *v, struct node_id id, struct placement_step *out)
{
    change_begin(v, out);
    out->servers[out->n_servers++] = (struct raft_server_info){id, RAFT_ROLE_STANDBY};
}

/* A full group makes room: one of the directory's standbys goes, if possible one that is to go anyway. */
static bool decide_room(const struct view *v, struct placement_step *out)
{
    size_t last = v->st->n_servers;
    for (size_t i = 0; i < v->st->n_servers; i++) {
        if (!is_voter(v, i) && !belongs(v, i) &&
            (last == v->st->n_servers || !keeps_directory(v->t, v->st->servers[i].node))) {
            last = i;
        }
    }
    if (last == v->st->n_servers) {
        return false;
    }
    change_remove(v, last, out);
    return true;
}

/* Of the missing nodes the one with the lowest id comes first. */
static bool decide_add(const struct view *v, struct placement_step *out)
{
    const struct placement_node *first = NULL;
    for (size_t i = 0; i < v->wanted.n; i++) {
        const struct placement_node *n = placement_node_find(v->t, v->wanted.nodes[i]);
        if (is_missing(v, n) && (first == NULL || n < first)) {
            first = n;
        }
    }
    if (first == NULL) {
        return false;
    }
    if (v->st->n_servers == RAFT_SERVERS_MAX) {
        return decide_room(v, out);
    }
    change_add(v, first->id, out);
    return true;
}

static bool decide_add_standby(const struct view *v, struct placement_step *out)
{
    for (size_t i = 0; v->shard.v == DIRECTORY && i < v->t->n && v->st->n_servers < RAFT_SERVERS_MAX; i++) {
        const struct placement_node *n = &v->t->nodes[i];
        if (!n->draining && keeps_directory(v->t, n->id) && is_missing(v, n)) {
            change_add(v, n->id, out);
            return true;
        }
    }
    return false;
}

/* Removes a server that does not belong in the group (a voter that keeps the directory becomes a standby). A standby
 * goes at once, a voter once all wanted voters are there. A leader hands over first. */
static bool decide_leave(const struct view *v, struct placement_step *out)
{
    bool complete = wanted_voters_count(v) >= v->wanted.voters;
    for (size_t i = 0; i < v->st->n_servers; i++) {
        struct node_id id = v->st->servers[i].node;
        bool stays = v->shard.v == DIRECTORY && keeps_directory(v->t, id);
        bool keep = belongs(v, i) || placement_node_find(v->t, id) == NULL || (stays && !is_voter(v, i));
        if (keep || (is_voter(v, i) && !complete)) {
            continue;
        }
        size_t successor = preferred(v);
        if (id.v != v->self.v) {
            if (stays) {
                change_role(v, i, RAFT_ROLE_STANDBY, out);
            } else {
                change_remove(v, i, out);
            }
            return true;
        }
        if (successor < v->st->n_servers && placement_caught_up(v->st, successor) &&
            is_up(v->t, v->st->servers[successor].node)) {
            hand_over(v->st->servers[successor].node, out);
            return true;
        }
    }
    return false;
}

/* Whether the server keeps its vote when there is one too many. */
static bool is_or_will_be_leader(const struct view *v, size_t server)
{
    const uint64_t id = v->st->servers[server].node.v;
    return id == v->self.v || (id == named_leader(v).v && stands(v, server));
}

static bool gives_way_before(const struct view *v, size_t a, size_t b)
{
    const size_t of_a = overlap_with_voters(v, a);
    const size_t of_b = overlap_with_voters(v, b);
    return of_a > of_b || (of_a == of_b && v->st->servers[a].node.v > v->st->servers[b].node.v);
}

/* Makes a voter too many a standby: one whose node is away first, else the one that shares most with other voters, else
 * the one with the highest id. */
static bool decide_demote(const struct view *v, struct placement_step *out)
{
    size_t last = v->st->n_servers;
    size_t n = wanted_voters_count(v);
    for (size_t i = 0; i < v->st->n_servers; i++) {
        bool other = is_voter(v, i) && belongs(v, i) && !is_or_will_be_leader(v, i);
        if (other && !stands(v, i) && n >= v->wanted.voters) {
            last = i;
            break;
        }
        if (other && n > v->wanted.voters && (last == v->st->n_servers || gives_way_before(v, i, last))) {
            last = i;
        }
    }
    if (last == v->st->n_servers) {
        return false;
    }
    change_role(v, last, RAFT_ROLE_STANDBY, out);
    return true;
}

/* Whether the voters would be spread better with this standby in place of one of them. */
static bool spreads_votes(const struct view *v, size_t standby)
{
    for (size_t i = 0; i < v->st->n_servers; i++) {
        if (is_voter(v, i) && stands(v, i) && !is_or_will_be_leader(v, i) &&
            overlap_with_voters(v, i) + servers_overlap(v, i, standby) > overlap_with_voters(v, standby)) {
            return true;
        }
    }
    return false;
}

static bool voters_are_up(const struct view *v)
{
    for (size_t i = 0; i < v->st->n_servers; i++) {
        if (is_voter(v, i) && !is_up(v->t, v->st->servers[i].node)) {
            return false;
        }
    }
    return true;
}

static bool needs_vote_to_lead(const struct view *v, size_t standby)
{
    const struct placement_node *n = placement_node_find(v->t, v->st->servers[standby].node);
    return n->id.v == named_leader(v).v && n->steady && !n->ailing && v->wanted.voters > 1;
}

/* Of four nodes three vote, and two of those should not share a zone or host without need. The node that is to lead
 * must be one of the three. The standby gets a vote, and decide_demote takes one away. */
static bool decide_spread(const struct view *v, struct placement_step *out)
{
    for (size_t i = 0; i < v->st->n_servers; i++) {
        if (may_vote(v, i) && voters_are_up(v) && (spreads_votes(v, i) || needs_vote_to_lead(v, i))) {
            change_role(v, i, RAFT_ROLE_VOTER, out);
            return true;
        }
    }
    return false;
}

static void decide_leader(const struct view *v, struct placement_step *out)
{
    size_t i = preferred(v);
    if (i == v->st->n_servers) {
        return;
    }
    struct node_id to = v->st->servers[i].node;
    const struct placement_node *n = placement_node_find(v->t, to);
    bool wanted = n != NULL && (is_ailing(v, v->self) ? !n->ailing : n->steady);
    if (to.v != v->self.v && wanted && n->up && placement_caught_up(v->st, i)) {
        hand_over(to, out);
    }
}

/* Nothing is taken from a group whose plan lacks a node: the planner may want to keep one of those that it has. */
static bool decide_members(const struct view *v, struct placement_step *out)
{
    if (decide_promote(v, out) || decide_add(v, out) || decide_add_standby(v, out)) {
        return true;
    }
    return v->wanted.n >= v->target && (decide_leave(v, out) || decide_demote(v, out) || decide_spread(v, out));
}

static bool is_settled(const struct view *v, size_t voters)
{
    for (size_t i = 0; i < v->wanted.n; i++) {
        if (placement_node_find(v->t, v->wanted.nodes[i])->draining) {
            return false;
        }
    }
    return v->wanted.n == v->target && wanted_voters_count(v) == v->wanted.voters && voters == v->wanted.voters &&
           all_caught_up(v->st);
}

void placement_decide(const struct volume_status *st, struct node_id self, struct shard_id shard,
                      const struct placement_table *t, struct placement_step *out)
{
    struct view v = {.st = st, .t = t, .self = self, .shard = shard};
    memset(out, 0, sizeof(*out));
    out->voters = voters_count(st);
    if (!st->serves || st->changing || out->voters == 0) {
        return;
    }
    if (t->n == 0) { /* there never was another node */
        out->settled = st->n_servers == 1;
        return;
    }
    placement_wanted(t, shard, &v.wanted);
    v.target = placement_target(t, placement_pin_of(t, shard));
    if (decide_gone(&v, out)) {
        return;
    }
    if (t->plans != NULL && t->plans[shard.v].n == 0) { /* the group stays as it is until it has a plan */
        out->settled = out->voters == voters_among(v.target) && all_caught_up(st);
        return;
    }
    if (v.wanted.n == 0 || decide_members(&v, out)) {
        return;
    }
    out->settled = is_settled(&v, out->voters);
    decide_leader(&v, out);
}

/* 0: the server cannot take over. */
static unsigned successor_rank(const struct volume_status *st, size_t server, const struct placement_node *n)
{
    if (st->servers[server].role != RAFT_ROLE_VOTER || n == NULL || !n->up) {
        return 0;
    }
    const bool criteria[] = {placement_caught_up(st, server), !n->ailing, n->steady,
                             !n->draining}; /* the weightiest first */
    unsigned rank = 1;
    for (size_t i = 0; i < sizeof(criteria) / sizeof(criteria[0]); i++) {
        rank = 2 * rank + (criteria[i] ? 1u : 0u);
    }
    return rank;
}

struct node_id placement_successor(const struct volume_status *st, struct node_id self, struct shard_id shard,
                                   const struct placement_table *t)
{
    struct node_id best = {0};
    unsigned best_rank = 0;
    for (size_t i = 0; i < st->n_servers; i++) {
        const struct node_id id = st->servers[i].node;
        const unsigned rank = id.v == self.v ? 0 : successor_rank(st, i, placement_node_find(t, id));
        if (rank > best_rank || (rank != 0 && rank == best_rank && draw(shard, id) > draw(shard, best))) {
            best = id;
            best_rank = rank;
        }
    }
    return best;
}

bool placement_shares_host(const struct volume_status *st, struct shard_id shard, const struct placement_table *t)
{
    const struct placement_node *seen[RAFT_SERVERS_MAX];
    size_t n = 0;
    for (size_t i = 0; i < st->n_servers; i++) {
        const struct placement_node *node = placement_node_find(t, st->servers[i].node);
        if (node == NULL || (shard.v == DIRECTORY && st->servers[i].role != RAFT_ROLE_VOTER)) {
            continue;
        }
        for (size_t k = 0; k < n; k++) {
            if (same_host(node, seen[k])) {
                return true;
            }
        }
        seen[n++] = node;
    }
    return false;
}
