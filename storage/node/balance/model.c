#include "storage/node/balance/model.h"

#include <stdlib.h>

#include "proto/base/among.h"
#include "proto/base/minmax.h"

#define BULK_BYTES (1024.0 * (1 << 20)) /* of small shards on their way to one node */
#define COPY_GROWTH 1.25                /* a copy may take more than its source, and mail arrives meanwhile */
#define ROOM_SLACK                                                                                                     \
    0.005 /* of the capacity: by so much load statistics may be out of date                                            \
           * (load_stats.c) */

/* A node's tolerance is a fraction of the mean fill, within bounds. The lower bound keeps a nearly empty cluster
 * still. */
#define TOLERANCE_OF_MEAN 0.05
#define TOLERANCE_MAX 0.03
#define TOLERANCE_MIN 0.015
#define TOLERANCE_MIN_BYTES (32.0 * (1 << 20)) /* if that is less */

/* --- questions --- */

struct model_node *model_node(const struct model *m, uint64_t id)
{
    const struct placement_node *n = placement_node_find(&m->in->table, (struct node_id){id});
    if (n == NULL) {
        return NULL;
    }
    return &m->nodes[n - m->in->table.nodes];
}

struct model_replica *model_place(struct model_shard *s, uint64_t id)
{
    for (size_t i = 0; i < DIR_REPLICAS_MAX; i++) {
        if (s->places[i].id == id) {
            return &s->places[i];
        }
    }
    return NULL;
}

bool model_holds(const struct model_shard *s, uint64_t id)
{
    return u64_is_among(s->load->members, s->load->holders, id);
}

bool model_is_pinned(const struct model_replica *r)
{
    const struct node_table_pin *pin = r->shard->pin;
    return u64_is_among(pin->nodes, pin->n, r->id) || (pin->n == 0 && pin->leader == r->id);
}

size_t model_overlap(const struct model_shard *s, const struct model_replica *leaving, const struct model_node *n)
{
    size_t sum = 0;
    for (const struct model_replica *r = s->places; r < s->places + DIR_REPLICAS_MAX; r++) {
        if (r != leaving && r->node != NULL) {
            sum += placement_overlap(r->node->at, n->at);
        }
    }
    return sum;
}

/* The second bound holds when copies have ended since the node's last statistics. */
bool model_has_room(const struct model_node *n, const struct model_shard *s)
{
    const double room = model_min(n->room, n->capacity - (double)n->load->reserve_bytes - n->bytes);
    return COPY_GROWTH * s->bytes + ROOM_SLACK * n->capacity <= room || model_holds(s, n->at->id.v);
}

bool model_may_start(const struct model *m, const struct model_shard *s, const struct model_node *to)
{
    if (s->bytes <= MODEL_SMALL_BYTES) {
        return to->bulk_bytes < BULK_BYTES;
    }
    const struct model_node *sender = model_node(m, s->load->leader.v);
    return to->copies < MODEL_COPIES_MAX && (sender == NULL || sender->copies < MODEL_COPIES_MAX);
}

double model_tolerance(const struct model *m, const struct model_node *n)
{
    return model_max(model_min(TOLERANCE_OF_MEAN * m->mean_fill, TOLERANCE_MAX),
                     model_min(TOLERANCE_MIN_BYTES / n->capacity, TOLERANCE_MIN));
}

double model_cost(const struct model *m, const struct model_node *n, double more, double part)
{
    const double off = (n->bytes + more) / n->capacity - m->mean_fill;
    const double excess = model_max(model_max(off, -off) - part * model_tolerance(m, n), 0);
    return n->capacity * excess * excess;
}

double model_draw(const struct model_shard *s, const struct model_node *n)
{
    uint64_t x = (n->at->id.v << 20 | s->id) * UINT64_C(0x9e3779b97f4a7c15);
    x = (x ^ x >> 31) * UINT64_C(0xd6e8feb86659fd93);
    return (double)(x >> 32) / 4294967296.0;
}

/* --- replicas --- */

static void replica_count(struct model_replica *r, int by)
{
    r->node->bytes += by * r->shard->bytes;
    if (r->shard->id != 0) {
        r->node->count += (uint32_t)by;
        r->node->small += (uint32_t)(by * (r->shard->bytes <= MODEL_SMALL_BYTES));
    }
}

static void replica_leave(struct model_replica *r)
{
    replica_count(r, -1);
    if (r->shard->id != 0) {
        *r->link = r->next;
        if (r->next != NULL) {
            r->next->link = r->link;
        }
    }
}

static void replica_enter(struct model_replica *r)
{
    replica_count(r, 1);
    if (r->shard->id != 0) {
        r->link = &r->node->replicas;
        r->next = *r->link;
        *r->link = r;
        if (r->next != NULL) {
            r->next->link = &r->next;
        }
    }
}

void model_put(struct model_replica *r, struct model_node *to)
{
    if (r->node != NULL) {
        replica_leave(r);
    }
    r->shard->n -= r->id != 0;
    r->shard->n += to != NULL;
    r->id = model_id(to);
    r->node = to;
    if (to != NULL) {
        replica_enter(r);
    }
}

static void copy_count(const struct model *m, const struct model_shard *s, struct model_node *to)
{
    struct model_node *sender = model_node(m, s->load->leader.v);
    if (s->bytes <= MODEL_SMALL_BYTES) {
        to->bulk_bytes += s->bytes;
    } else if (to->ready) { /* a copy to a node that is down must not hold up others */
        to->copies++;
        if (sender != NULL) {
            sender->copies++;
        }
    }
}

bool model_change(struct model *m, struct model_shard *s)
{
    if (!s->changed && m->n_changed == MODEL_ROWS_MAX) {
        m->waits = true;
        return false;
    }
    m->n_changed += !s->changed;
    s->changed = true;
    return true;
}

static void row_follow_places(struct model_shard *s, Pb__MoveReason reason)
{
    s->grown = s->grown || s->n > s->row.n;
    s->row.n = 0;
    s->row.reason = reason;
    for (size_t i = 0; i < DIR_REPLICAS_MAX; i++) {
        if (s->places[i].id != 0) {
            s->row.nodes[s->row.n++] = s->places[i].id;
        }
    }
}

/* Leaders follow a pin without waiting for other moves. What can wait does not disturb a group that is changing. */
static bool may_begin(const struct model *m, const struct model_shard *s, const struct model_node *copy_to,
                      Pb__MoveReason reason)
{
    if (s->waits || (s->moving && reason >= PB__MOVE_REASON__MOVE_SPREAD)) {
        return false;
    }
    return copy_to == NULL || reason == PB__MOVE_REASON__MOVE_PINNED || model_may_start(m, s, copy_to);
}

void model_move(struct model *m, struct model_replica *r, struct model_node *to, Pb__MoveReason reason)
{
    struct model_shard *s = r->shard;
    struct model_node *copy_to = to != NULL && !model_holds(s, to->at->id.v) ? to : NULL;
    Pb__BalanceMove *move = &m->moves[m->n_moves++];
    pb__balance_move__init(move);
    move->shard = s->id;
    move->from = r->id;
    move->bytes = s->load->bytes;
    move->reason = reason;
    model_put(r, to);
    move->to = r->id;
    if (copy_to != NULL) {
        copy_to->room -= COPY_GROWTH * s->bytes;
    }
    if (!may_begin(m, s, copy_to, reason) || !model_change(m, s)) {
        move->waits = s->waits = m->waits = true;
        return;
    }
    row_follow_places(s, reason);
    s->moving = true;
    m->evens = m->evens || reason >= PB__MOVE_REASON__MOVE_FILL;
    if (copy_to != NULL) {
        copy_count(m, s, copy_to);
    }
}

/* Many shards may have the same trouble: the first stands for all. */
void model_obstacle(struct model *m, Pb__Obstacle what, uint64_t node, uint32_t shard)
{
    for (size_t i = 0; i < m->n_obstacles; i++) {
        if (m->obstacles[i].what == what && m->obstacles[i].node == node) {
            return;
        }
    }
    if (m->n_obstacles < MODEL_OBSTACLES_MAX) {
        Pb__BalanceObstacle *o = &m->obstacles[m->n_obstacles++];
        pb__balance_obstacle__init(o);
        o->what = what;
        o->node = node;
        o->shard = shard;
    }
}

/* --- leaders --- */

static void leader_count(struct model_shard *s, int by)
{
    s->leader->weight += (uint32_t)(by * MODEL_LEADER_WEIGHT);
    s->leader->recent += by * s->load->recent;
    s->leader->average += by * s->load->average;
}

void model_lead(struct model_shard *s, struct model_node *to)
{
    if (s->leader != NULL) {
        struct model_shard **link = &s->leader->led;
        while (*link != s) {
            link = &(*link)->next_led;
        }
        *link = s->next_led;
        leader_count(s, -1);
    }
    s->leader = to;
    s->row.leader = model_id(to);
    if (to != NULL) {
        s->next_led = to->led;
        to->led = s;
        leader_count(s, 1);
    }
}

static void electable_find(const struct model *m, struct model_shard *s)
{
    for (size_t i = 0; i < s->row.n; i++) {
        struct model_node *n = model_node(m, s->row.nodes[i]);
        if (n == NULL || !n->takes) {
            continue;
        }
        size_t at = s->n_electable++;
        for (; at > 0 && s->electable[at - 1] > n; at--) {
            s->electable[at] = s->electable[at - 1];
        }
        s->electable[at] = n;
    }
}

/* The node that the shard's leadership is pinned to if that is electable, or else the other one if that is. */
static struct model_node *electable_named(const struct model_shard *s, uint64_t other)
{
    struct model_node *named = NULL;
    for (size_t i = 0; i < s->n_electable; i++) {
        const uint64_t id = model_id(s->electable[i]);
        if (id == s->pin->leader || (id == other && named == NULL)) {
            named = s->electable[i];
        }
    }
    return named;
}

/* The directory's row names no leader, so its first voter leads. The planner would lose what it knows by moving it. */
static void directory_count(const struct model *m, struct model_shard *s)
{
    electable_find(m, s);
    struct model_node *leader = electable_named(s, model_id(s->electable[0]));
    if (leader != NULL) {
        leader->weight++;
    }
    s->n_electable = 0;
}

/* Of two nodes only one votes, and it is always the same: a shard that has two gets no leader from the planner. */
static void shard_count(struct model *m, struct model_shard *s)
{
    electable_find(m, s);
    struct model_node *leader = s->row.n == 2 ? NULL : electable_named(s, s->row.leader);
    if (s->row.n == 2 || (leader != NULL && model_id(leader) == s->pin->leader)) {
        s->n_electable = 0;
    }
    if (s->row.leader == model_id(leader) || model_change(m, s)) {
        model_lead(s, leader);
    }
}

void model_leaders_count(struct model *m)
{
    directory_count(m, &m->shards[0]);
    for (uint32_t i = 1; i < m->in->n_shards; i++) {
        shard_count(m, &m->shards[i]);
    }
}

/* --- building --- */

static int capacity_compare(const void *a, const void *b)
{
    const double x = *(const double *)a;
    const double y = *(const double *)b;
    return (x > y) - (x < y);
}

/* Disks within a tenth of the usual one count as equal to it, since capacities change with what else a disk holds.
 * From there the share reaches the true ratio without a jump, so that such changes never matter much. */
static double share_of(double ratio)
{
    const double off = model_max(ratio - 1, 1 - ratio);
    const double counted = model_min(off, model_max(2 * (off - 0.1), 0));
    if (ratio > 1) {
        return 1 + counted;
    }
    return model_max(1 - counted, 1e-9);
}

static enum err shares_set(struct model *m)
{
    double *capacities = arena_calloc(m->arena, m->n_nodes + 1, sizeof(*capacities));
    size_t n = 0;
    TRY_ALLOC(capacities);
    for (size_t i = 0; i < m->n_nodes; i++) {
        if (m->nodes[i].takes && m->nodes[i].load != NULL) {
            capacities[n++] = m->nodes[i].capacity;
        }
    }
    qsort(capacities, n, sizeof(*capacities), capacity_compare);
    for (size_t i = 0; i < m->n_nodes; i++) {
        m->nodes[i].share = share_of(m->nodes[i].capacity / model_max(capacities[n / 2], 1));
    }
    return OK;
}

static void node_build(struct model *m, struct model_node *n, const struct placement_node *at, struct loads *loads)
{
    n->at = at;
    n->load = loads_node(loads, at->id);
    n->takes = !at->draining && !at->away;
    n->ready = at->up && n->load != NULL;
    n->capacity = 1;
    if (n->load != NULL) {
        n->capacity = model_max((double)(n->load->used_bytes + n->load->free_bytes), 1);
        n->room = (double)(n->load->free_bytes + n->load->log_bytes) - (double)n->load->reserve_bytes;
    }
    if (n->takes) {
        m->eligible[m->n_eligible++] = n;
    }
    if (n->takes && !n->ready) {
        m->complete = false;
        model_obstacle(m, PB__OBSTACLE__OBSTACLE_NODE_SILENT, at->id.v, 0);
    }
}

static void shard_adopt(struct model *m, struct model_shard *s)
{
    const struct shard_load *l = s->load;
    const uint32_t n = u32_min(s->id == 0 ? l->voters : l->n_members, DIR_REPLICAS_MAX);
    s->row = (struct node_table_plan){.n = n, .reason = PB__MOVE_REASON__MOVE_ADOPTED};
    s->grown = true;
    memcpy(s->row.nodes, l->members, n * sizeof(l->members[0]));
    if (s->id == 0) {
        m->standbys.n = l->n_members - n;
        memcpy(m->standbys.nodes, l->members + n, m->standbys.n * sizeof(l->members[0]));
    }
}

static void place_build(struct model *m, struct model_replica *r, uint64_t id)
{
    struct model_shard *s = r->shard;
    struct model_node *n = model_node(m, id);
    if (n == NULL) {
        r->id = id;
        s->n++;
        return;
    }
    model_put(r, n);
    if (s->load->leader.v != 0 && !model_holds(s, id)) {
        s->moving = true;
        n->room -= COPY_GROWTH * s->bytes;
        copy_count(m, s, n);
        m->copying = m->copying || n->ready;
    }
}

static void shard_build(struct model *m, struct model_shard *s)
{
    const struct placement_table *t = &m->in->table;
    s->pin = placement_pin_of(t, (struct shard_id){s->id});
    s->target = (uint32_t)placement_target(t, s->pin);
    s->bytes = (double)s->load->bytes;
    s->row = t->plans[s->id];
    if (!s->load->sized) {
        m->complete = false;
        model_obstacle(m, PB__OBSTACLE__OBSTACLE_SHARD_SILENT, 0, s->id);
    }
    if (s->load->leader.v != 0 && s->row.n == 0 && !m->in->alone && model_change(m, s)) {
        shard_adopt(m, s);
    }
    for (size_t i = 0; i < s->row.n; i++) {
        place_build(m, &s->places[i], s->row.nodes[i]);
    }
    s->moving = s->moving || (s->id != 0 && s->row.n > 0 && s->load->n_members > s->row.n);
    m->complete = m->complete && s->row.n > 0;
}

/* As it will be when each shard has all its replicas. */
static double mean_fill(const struct model *m)
{
    double bytes = m->shards[0].bytes * (double)m->standbys.n;
    double capacity = 1;
    for (uint32_t i = 0; i < m->in->n_shards; i++) {
        bytes += m->shards[i].bytes * m->shards[i].target;
    }
    for (size_t i = 0; i < m->n_eligible; i++) {
        capacity += m->eligible[i]->capacity;
    }
    return bytes / capacity;
}

static void shard_init(struct model_shard *s, uint32_t id, const struct shard_load *load)
{
    static const struct node_table_pin no_pin;
    s->id = id;
    s->load = load;
    s->pin = &no_pin;
    for (size_t i = 0; i < DIR_REPLICAS_MAX; i++) {
        s->places[i].shard = s;
    }
}

enum err model_build(struct model *m, const struct model_input *in, struct loads *loads, uint32_t extra,
                     struct arena *a)
{
    static const struct shard_load no_load;
    *m =
        (struct model){.in = in, .arena = a, .n_nodes = in->table.n, .standbys = *in->table.standbys, .complete = true};
    m->nodes = arena_calloc(a, m->n_nodes + 1, sizeof(*m->nodes));
    m->shards = arena_calloc(a, (size_t)in->n_shards + extra, sizeof(*m->shards));
    m->moves = arena_alloc(a, MODEL_MOVES_MAX * sizeof(*m->moves));
    m->eligible = arena_calloc(a, m->n_nodes + 1, sizeof(*m->eligible));
    if (m->nodes == NULL || m->eligible == NULL || m->shards == NULL || m->moves == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < m->n_nodes; i++) {
        node_build(m, &m->nodes[i], &in->table.nodes[i], loads);
    }
    for (uint32_t i = in->n_shards; i < in->n_shards + extra; i++) {
        shard_init(&m->shards[i], i, &no_load);
    }
    for (uint32_t i = 0; i < in->n_shards; i++) {
        shard_init(&m->shards[i], i, &loads->shards[i]);
        shard_build(m, &m->shards[i]);
    }
    for (size_t i = 0; i < m->standbys.n; i++) {
        struct model_node *n = model_node(m, m->standbys.nodes[i]);
        if (n != NULL) {
            n->bytes += m->shards[0].bytes;
        }
    }
    m->mean_fill = mean_fill(m);
    return shares_set(m);
}
