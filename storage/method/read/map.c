/* ReadMap: the cluster as this node sees it: the leader and the term of each shard, and the nodes, settings and pinned
 * shards from the node's own replica of the directory. */
#include "storage/directory/cluster.h"
#include "storage/directory/nodes.h"
#include "storage/method/read.h"
#include "storage/method/node_info.h"

static enum err fill_shards(struct read_context *rc, Pb__ReadMapResult *answer)
{
    size_t n = (size_t)answer->shards + 1;
    answer->leaders = arena_calloc(rc->arena, n, sizeof(*answer->leaders));
    answer->terms = arena_calloc(rc->arena, n, sizeof(*answer->terms));
    if (answer->leaders == NULL || answer->terms == NULL) {
        return ERR_NOMEM;
    }
    answer->n_leaders = n;
    answer->n_terms = n;
    for (uint32_t i = 0; i < n; i++) {
        struct shard_id shard = {i};
        struct node_shard_info info = {0};
        rc->node->shard(rc->node->ctx, shard, &info);
        answer->terms[i] = info.term;
        answer->leaders[i] = rc->node->leader(rc->node->ctx, shard).v;
    }
    return OK;
}

/* The answer points into this. */
struct directory_part {
    struct dir_nodes nodes;
    struct dir_pins pins;
    Pb__ClusterRow cluster;
    bool no_domains;
};

static enum err read_directory(struct read_context *rc, const struct store *s, struct directory_part *out)
{
    struct dir_cluster cluster;
    TRY(dir_nodes_get(s, rc->arena, &out->nodes));
    TRY(dir_pins_get(s, rc->arena, &out->pins));
    TRY(dir_cluster_get(s, rc->arena, &cluster));
    TRY(dir_domains_empty(s, &out->no_domains));
    pb__cluster_row__init(&out->cluster);
    out->cluster.level = cluster.level;
    out->cluster.replicas = cluster.replicas;
    out->cluster.shards = cluster.shards;
    out->cluster.first_shards = cluster.first_shards;
    return OK;
}

static enum err fill_directory(struct read_context *rc, struct directory_part *part, Pb__ReadMapResult *answer)
{
    struct node_shard_info info = {0};
    struct store s = method_store(rc);
    rc->node->shard(rc->node->ctx, (struct shard_id){0}, &info);
    if (!info.here) {
        return OK;
    }
    memcpy(s.prefix, info.prefix, sizeof(s.prefix));
    TRY(read_directory(rc, &s, part));
    answer->nodes = part->nodes.rows;
    answer->n_nodes = part->nodes.n;
    answer->pins = part->pins.rows;
    answer->n_pins = part->pins.n;
    answer->cluster = &part->cluster;
    answer->no_domains = part->no_domains;
    return OK;
}

/* Frontends compute the cluster's time from wall_ms and clock_ms of the directory's leader. */
static enum err fill_conditions(struct read_context *rc, const struct node_facts *facts,
                                struct node_condition all[NODE_CONDITIONS_MAX], Pb__ReadMapResult *answer)
{
    size_t n = rc->node->conditions == NULL ? 0 : rc->node->conditions(rc->node->ctx, all);
    Pb__NodeState *rows = arena_calloc(rc->arena, n + 1, sizeof(*rows));
    answer->states = arena_calloc(rc->arena, n + 1, sizeof(*answer->states));
    if (rows == NULL || answer->states == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < n; i++) {
        pb__node_state__init(&rows[i]);
        rows[i].node = all[i].id.v;
        rows[i].down = all[i].down;
        rows[i].full = all[i].full;
        rows[i].clock_off = all[i].clock_off;
        rows[i].clock_ms = all[i].clock_ms;
        rows[i].ip = all[i].ip.text;
        answer->states[i] = &rows[i];
        if (all[i].id.v == facts->id.v) {
            answer->clock_ms = all[i].clock_ms;
        }
    }
    answer->n_states = n;
    answer->wall_ms = facts->wall_ms;
    return OK;
}

static enum err map_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta, struct buf *attach)
{
    struct node_facts facts;
    struct directory_part directory;
    struct node_condition conditions[NODE_CONDITIONS_MAX]; /* the answer points into them too */
    Pb__ReadMapResult answer = PB__READ_MAP_RESULT__INIT;
    (void)request;
    (void)attach;
    if (rc->node == NULL) {
        return ERR_UNSUPPORTED;
    }
    rc->node->facts(rc->node->ctx, &facts);
    answer.shards = facts.shards;
    answer.node = facts.id.v;
    answer.level = facts.level;
    answer.cluster_id = pb_bytes(slice_make(facts.cluster_id.b, sizeof(facts.cluster_id.b)));
    TRY(fill_shards(rc, &answer));
    TRY(fill_conditions(rc, &facts, conditions, &answer));
    TRY(fill_directory(rc, &directory, &answer));
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(map) = {
    .method = METHOD_MAP,
    .local = true,
    .run = map_run,
};
