/* OpSplitStart: ranges of accounts are to leave their shards, for other shards or added ones. The leaders of the
 * sources move them (storage/driver/splitter.h). ERR_EXISTS, ERR_LOCKED, ERR_LIMIT, ERR_INVAL. */
#include "storage/apply/directory/growth_op.h"

static enum err check_by_size(const struct dir_growth *g, const struct dir_split *s, uint32_t level)
{
    if (!dir_growth_may_split(g, level) || dir_growth_splits(g, s->from)) {
        return ERR_LOCKED;
    }
    return OK;
}

static enum err check_others(const struct dir_growth *g, const struct dir_split *s)
{
    for (uint32_t i = 0; i < g->n_splits; i++) {
        const struct dir_split *other = &g->splits[i];
        const bool overlaps = other->first <= s->last && s->first <= other->last;
        /* Accounts that two splits hand back and forth would never rest. */
        if (overlaps && (other->from.v == s->from.v || other->to.v == s->from.v)) {
            return ERR_EXISTS;
        }
    }
    return OK;
}

static enum err split_add(struct dir_cluster *c, struct dir_split s, uint32_t level)
{
    struct dir_growth *g = &c->growth;
    if (s.from.v == 0 || s.from.v > c->shards || s.to.v == s.from.v || s.to.v > g->wanted || s.first == 0 ||
        s.first > s.last) {
        return ERR_INVAL;
    }
    TRY(check_others(g, &s));
    if (g->n_splits >= dir_splits_max(level) || (s.to.v == 0 && g->wanted == SHARDS_MAX)) {
        return ERR_LIMIT;
    }
    if (s.to.v == 0) {
        s.to.v = ++g->wanted;
    }
    g->splits[g->n_splits++] = s;
    return OK;
}

static enum err split_start_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpSplitStart *req = request;
    struct dir_cluster *c = plan;
    TRY(growth_op_cluster(ox, req->shards, c));
    for (size_t i = 0; i < req->n_splits; i++) {
        const struct dir_split s = dir_split_from(req->splits[i]);
        if (req->by_size) {
            TRY(check_by_size(&c->growth, &s, ox->head.level));
        }
        TRY(split_add(c, s, ox->head.level));
    }
    return OK;
}

static enum err split_start_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpSplitStart *req = request;
    const struct dir_growth *g = &((const struct dir_cluster *)plan)->growth;
    Pb__OpSplitStartResult answer = PB__OP_SPLIT_START_RESULT__INIT;
    uint32_t to[DIR_SPLITS_MAX];
    TRY(growth_op_commit(ox, request, plan, result));
    for (size_t i = 0; i < req->n_splits; i++) {
        to[i] = g->splits[g->n_splits - req->n_splits + i].to.v;
    }
    answer.n_to = req->n_splits;
    answer.to = to;
    return pb_pack(&answer.base, result);
}

STORAGE_OP(split_start) = {
    .method = METHOD_SPLIT_START,
    .level = LEVEL_GROWTH,
    .plan_bytes = sizeof(struct dir_cluster),
    .prepare = split_start_prepare,
    .commit = split_start_commit,
};
