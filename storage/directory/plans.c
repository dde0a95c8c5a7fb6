#include "storage/directory/plans.h"

#include "proto/base/among.h"
#include "proto/base/scope.h"
#include "storage/mailbox/pb.h"

bool dir_plan_valid(const Pb__ShardPlan *plan)
{
    const size_t most = plan->shard == 0 ? DIR_DIRECTORY_REPLICAS_MAX : plan->n_nodes;
    if (plan->shard > SHARDS_MAX || plan->n_nodes == 0 || plan->n_nodes > DIR_REPLICAS_MAX ||
        plan->n_nodes + plan->n_standbys > most || (unsigned)plan->reason > PB__MOVE_REASON__MOVE_LOAD) {
        return false;
    }
    for (size_t i = 0; i < plan->n_nodes; i++) {
        if (plan->nodes[i] == 0 || u64_is_among(plan->nodes, i, plan->nodes[i])) {
            return false;
        }
    }
    for (size_t i = 0; i < plan->n_standbys; i++) {
        const uint64_t id = plan->standbys[i];
        if (id == 0 || u64_is_among(plan->standbys, i, id) || u64_is_among(plan->nodes, plan->n_nodes, id)) {
            return false;
        }
    }
    return plan->leader == 0 || u64_is_among(plan->nodes, plan->n_nodes, plan->leader);
}

enum err dir_plan_unpack(struct shard_id shard, struct slice value, struct arena *a, Pb__ShardPlan **out)
{
    ProtobufCMessage *m;
    TRY(pb_unpack_stored(&pb__shard_plan__descriptor, value, a, &m));
    *out = (Pb__ShardPlan *)(void *)m;
    if ((*out)->shard != shard.v || !dir_plan_valid(*out)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

enum err dir_plan_put(const struct store *s, const Pb__ShardPlan *plan)
{
    struct key k;
    uint8_t *p;
    dir_key(&k, s, DIRECTORY_PLANS);
    key_u32(&k, plan->shard);
    TRY(kv_reserve(s->t, key_slice(&k), pb__shard_plan__get_packed_size(plan), &p));
    pb__shard_plan__pack(plan, p);
    return OK;
}

static enum err plans_load(struct scan *sc, struct arena *a, struct dir_plans *out)
{
    struct slice rest;
    struct slice value;
    enum err e;
    while ((e = scan_next(sc, &rest, &value)) == OK) {
        if (rest.n != 4 || out->n > SHARDS_MAX) {
            return ERR_HERE(ERR_CORRUPT);
        }
        TRY(dir_plan_unpack((struct shard_id){get_be32(rest.p)}, value, a, &out->rows[out->n]));
        out->n++;
    }
    return store_optional(e);
}

enum err dir_plans_get(const struct store *s, struct arena *a, struct dir_plans *out)
{
    struct key k;
    out->n = 0;
    out->rows = arena_calloc(a, SHARDS_MAX + 1, sizeof(*out->rows));
    TRY_ALLOC(out->rows);
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    dir_key(&k, s, DIRECTORY_PLANS);
    TRY(scan_open(&sc, s, &k));
    return plans_load(&sc, a, out);
}
