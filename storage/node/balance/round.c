#include "storage/node/balance/round.h"

#define SHOWN_MAX 2048 /* moves, so that an answer fits into a frame */
#define LOAD_LATELY_MS 60000

/* --- rows --- */

Pb__ShardPlan round_plan_of(struct shard_id shard, struct node_table_plan *row)
{
    Pb__ShardPlan plan = PB__SHARD_PLAN__INIT;
    plan.shard = shard.v;
    plan.n_nodes = row->n;
    plan.nodes = row->nodes;
    plan.leader = row->leader;
    plan.reason = (Pb__MoveReason)row->reason;
    plan.load_moved_ms = row->load_moved_ms;
    return plan;
}

static enum err change_make(struct model *m, Pb__OpPlacementSet *out)
{
    Pb__ShardPlan *plans = arena_calloc(m->arena, m->n_changed + 1, sizeof(*plans));
    struct node_table_standbys *standbys = arena_alloc(m->arena, sizeof(*standbys));
    pb__op_placement_set__init(out);
    out->evens = m->evens;
    out->plans = arena_calloc(m->arena, m->n_changed + 1, sizeof(*out->plans));
    if (plans == NULL || standbys == NULL || out->plans == NULL) {
        return ERR_NOMEM;
    }
    for (struct model_shard *s = m->shards; s < m->shards + m->in->n_shards; s++) {
        if (s->changed) {
            plans[out->n_plans] = round_plan_of((struct shard_id){s->id}, &s->row);
            out->plans[out->n_plans] = &plans[out->n_plans];
            out->n_plans++;
        }
    }
    if (m->shards[0].changed) {
        *standbys = m->standbys;
        plans[0].n_standbys = standbys->n;
        plans[0].standbys = standbys->nodes;
    }
    return OK;
}

/* --- moves --- */

static void move_show(Pb__ReadBalanceResult *out, Pb__BalanceMove *move)
{
    out->all_moves++;
    if (out->n_moves < SHOWN_MAX) {
        out->moves[out->n_moves++] = move;
    }
}

static Pb__BalanceMove *move_new(const struct model *m, const struct model_shard *s, uint64_t from, uint64_t to)
{
    Pb__BalanceMove *move = arena_alloc(m->arena, sizeof(*move));
    if (move != NULL) {
        pb__balance_move__init(move);
        move->shard = s->id;
        move->from = from;
        move->to = to;
        move->bytes = s->load->bytes;
        move->reason = (Pb__MoveReason)s->row.reason;
    }
    return move;
}

/* The next member that the row does not name; 0: there is none. The directory keeps such members as standbys. */
static uint64_t leaver_next(const struct model_shard *s, const struct node_table_plan *row, size_t *io_at)
{
    while (*io_at < (s->id == 0 ? s->load->voters : s->load->n_members)) {
        const uint64_t id = s->load->members[(*io_at)++];
        size_t i = 0;
        while (i < row->n && row->nodes[i] != id) {
            i++;
        }
        if (i == row->n) {
            return id;
        }
    }
    return 0;
}

/* Of earlier rounds: where the group differs from its row. */
static enum err copies_show(const struct model *m, const struct model_shard *s, Pb__ReadBalanceResult *out)
{
    const struct node_table_plan *row = &m->in->table.plans[s->id];
    size_t at = 0;
    for (size_t i = 0; i <= row->n && row->n > 0; i++) {
        if (i < row->n && (model_holds(s, row->nodes[i]) || model_node(m, row->nodes[i]) == NULL)) {
            continue;
        }
        Pb__BalanceMove *move = move_new(m, s, leaver_next(s, row, &at), i < row->n ? row->nodes[i] : 0);
        TRY_ALLOC(move);
        if (move->from != 0 || move->to != 0) {
            move_show(out, move);
        }
    }
    return OK;
}

static Pb__MoveReason leader_reason(const struct model *m, const struct model_shard *s)
{
    if (s->pin->leader == s->row.leader) {
        return PB__MOVE_REASON__MOVE_PINNED;
    }
    if (s->row.load_moved_ms != 0 && s->row.load_moved_ms + LOAD_LATELY_MS > m->in->wall_ms) {
        return PB__MOVE_REASON__MOVE_LOAD;
    }
    return PB__MOVE_REASON__MOVE_LEADERS;
}

static enum err leader_show(const struct model *m, const struct model_shard *s, struct round *out)
{
    if (s->leader == NULL || s->row.leader == s->load->leader.v || !s->leader->ready || s->leader->at->ailing) {
        return OK;
    }
    Pb__BalanceMove *move = move_new(m, s, s->load->leader.v, s->row.leader);
    TRY_ALLOC(move);
    move->leader = true;
    move->reason = leader_reason(m, s);
    move_show(&out->overview, move);
    if (s->row.leader != m->in->table.plans[s->id].leader) {
        out->begun[out->n_begun++] = move;
    }
    return OK;
}

static enum err moves_show(const struct model *m, struct round *out)
{
    const struct model_shard *end = m->shards + m->in->n_shards;
    out->overview.moves = arena_alloc(m->arena, SHOWN_MAX * sizeof(*out->overview.moves));
    out->begun = arena_calloc(m->arena, m->n_moves + m->n_changed + 1, sizeof(*out->begun));
    if (out->overview.moves == NULL || out->begun == NULL) {
        return ERR_NOMEM;
    }
    for (const struct model_shard *s = m->shards; s < end; s++) {
        if (s->moving) {
            TRY(copies_show(m, s, &out->overview));
        }
    }
    for (size_t i = 0; i < m->n_moves; i++) {
        move_show(&out->overview, &m->moves[i]);
        if (!m->moves[i].waits) {
            out->begun[out->n_begun++] = &m->moves[i];
        }
    }
    for (const struct model_shard *s = m->shards; s < end; s++) {
        if (s->load->leader.v != 0) {
            TRY(leader_show(m, s, out));
        }
    }
    return OK;
}

/* --- nodes and obstacles --- */

static void group_count(const struct model *m, const struct shard_load *l, Pb__BalanceNode *nodes)
{
    const struct model_node *n = model_node(m, l->leader.v);
    if (n != NULL) {
        nodes[n - m->nodes].leaders++;
        nodes[n - m->nodes].requests += (uint64_t)(l->recent * 60 + 0.5);
    }
    for (size_t i = 0; i < l->n_members; i++) {
        if ((n = model_node(m, l->members[i])) != NULL) {
            nodes[n - m->nodes].replicas++;
        }
    }
}

static enum err nodes_show(const struct model *m, Pb__ReadBalanceResult *out)
{
    Pb__BalanceNode *nodes = arena_calloc(m->arena, m->n_nodes, sizeof(*nodes));
    out->nodes = arena_calloc(m->arena, m->n_nodes, sizeof(*out->nodes));
    if (nodes == NULL || out->nodes == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < m->n_nodes; i++) {
        const struct node_load *l = m->nodes[i].load;
        pb__balance_node__init(&nodes[i]);
        nodes[i].node = m->nodes[i].at->id.v;
        if (l != NULL) {
            nodes[i].reported = true;
            nodes[i].used_bytes = l->used_bytes;
            nodes[i].capacity_bytes = l->used_bytes + l->free_bytes;
            nodes[i].reserve_bytes = l->reserve_bytes;
        }
        out->nodes[out->n_nodes++] = &nodes[i];
    }
    for (uint32_t i = 1; i < m->in->n_shards; i++) {
        group_count(m, m->shards[i].load, nodes);
    }
    return OK;
}

static enum err obstacles_show(const struct model *m, Pb__ReadBalanceResult *out)
{
    Pb__BalanceObstacle *all = arena_calloc(m->arena, MODEL_OBSTACLES_MAX, sizeof(*all));
    out->obstacles = arena_calloc(m->arena, MODEL_OBSTACLES_MAX, sizeof(*out->obstacles));
    if (all == NULL || out->obstacles == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < m->n_obstacles; i++) {
        all[i] = m->obstacles[i];
        out->obstacles[out->n_obstacles++] = &all[i];
    }
    return OK;
}

enum err round_finish(struct model *m, struct round *out)
{
    out->n_begun = 0;
    pb__read_balance_result__init(&out->overview);
    out->overview.stopped = m->in->stopped;
    out->overview.busy = m->waits || m->copying || m->n_changed > 0;
    TRY(change_make(m, &out->change));
    TRY(moves_show(m, out));
    TRY(nodes_show(m, &out->overview));
    return obstacles_show(m, &out->overview);
}
