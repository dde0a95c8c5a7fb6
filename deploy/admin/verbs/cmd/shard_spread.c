/* Evens out the shards' sizes: each one above the mean gives runs of its accounts to those below it. */
#include "deploy/admin/verbs/cluster/growth.h"
#include "proto/base/minmax.h"

#define SLACK_PARTS 10 /* a shard within a tenth of the goal neither gives nor takes */
#define GOAL_ROUNDS 8
#define PARTS_MAX 4096 /* of ReadShardSize */

static const struct verb_param shard_spread_params[] = {
    {"no_wait", PARAM_FLAG, PARAM_OPTION, "Start the account moves, and return without waiting for them to finish."},
    {NULL},
};

static const struct verb_cell shard_spread_rows[] = {
    {"from", CELL_NUMBER, "Number of the shard that the accounts move from."},
    {"to", CELL_NUMBER, "Number of the shard that the accounts move to."},
    {NULL},
};

struct spread {
    struct verb *verb;
    uint32_t shards;
    uint64_t *bytes;   /* by shard, as planned so far */
    uint64_t *largest; /* bytes of its largest account, which stays */
    uint64_t goal;
    uint32_t receiver; /* the shards before it take no more */
    size_t n;
    struct dir_split *splits; /* each fills a shard or empties one, so there are fewer than shards */
};

static enum err sizes_read(struct spread *s)
{
    const Pb__ReadShardSize req = PB__READ_SHARD_SIZE__INIT;
    struct arena *a = &s->verb->arena;
    s->bytes = arena_calloc(a, (size_t)s->shards + 1, sizeof(*s->bytes));
    s->largest = arena_calloc(a, (size_t)s->shards + 1, sizeof(*s->largest));
    s->splits = arena_calloc(a, (size_t)s->shards + 1, sizeof(*s->splits));
    if (s->bytes == NULL || s->largest == NULL || s->splits == NULL) {
        return ERR_NOMEM;
    }
    for (struct shard_id shard = {1}; shard.v <= s->shards; shard.v++) {
        const Pb__ReadShardSizeResult *size;
        TRY(verb_shard_size(s->verb, shard, &req, &size));
        s->bytes[shard.v] = size->bytes;
        s->largest[shard.v] = size->largest_bytes;
    }
    return OK;
}

/* The mean, without the accounts that are larger than it and their shards. */
static void goal_find(struct spread *s)
{
    s->goal = UINT64_MAX;
    for (unsigned round = 0; round < GOAL_ROUNDS; round++) {
        uint64_t bytes = 0;
        uint32_t shards = 0;
        for (uint32_t i = 1; i <= s->shards; i++) {
            bytes += s->bytes[i];
            if (s->largest[i] > s->goal) {
                bytes -= s->largest[i];
            } else {
                shards++;
            }
        }
        if (shards > 0) {
            s->goal = (bytes + shards - 1) / shards;
        }
    }
}

/* Shares out what the shard has too much. Returns the number of parts; their splits have no accounts yet. */
static size_t parts_plan(struct spread *s, struct shard_id from, uint64_t *out_parts)
{
    uint64_t spare = u64_minus(s->bytes[from.v], u64_max(s->goal, s->largest[from.v]));
    size_t n = 0;
    if (spare <= s->goal / SLACK_PARTS) {
        return 0;
    }
    while (spare > 0 && s->receiver <= s->shards && n < PARTS_MAX) {
        const uint64_t room = u64_minus(s->goal, s->bytes[s->receiver]);
        if (room <= s->goal / SLACK_PARTS) {
            s->receiver++;
            continue;
        }
        out_parts[n] = u64_min(room, spare);
        s->bytes[s->receiver] += out_parts[n];
        spare -= out_parts[n];
        s->splits[s->n + n++] = (struct dir_split){.from = from, .to = {s->receiver}};
    }
    return n;
}

static enum err shard_plan(struct spread *s, struct shard_id from)
{
    Pb__ReadShardSize req = PB__READ_SHARD_SIZE__INIT;
    const Pb__ReadShardSizeResult *size;
    uint64_t parts[PARTS_MAX];
    req.parts = parts;
    req.n_parts = parts_plan(s, from, parts);
    if (req.n_parts == 0) {
        return OK;
    }
    TRY(verb_shard_size(s->verb, from, &req, &size));
    const struct dir_split *planned = &s->splits[s->n];
    uint64_t first = 1;
    for (size_t i = 0; i < u64_min(size->n_lasts, req.n_parts); i++) {
        if (size->lasts[i] >= first) {
            const struct dir_split split = {
                .from = from, .to = planned[i].to, .first = first, .last = size->lasts[i], .stays = size->largest};
            s->splits[s->n++] = split;
            first = split.last + 1;
        }
    }
    return OK;
}

/* The directory takes a limited number at a time, and leaves room for those that begin by themselves. */
static enum err splits_run(struct spread *s, bool no_wait)
{
    const size_t at_a_time = DIR_SPLITS_RESERVED;
    size_t ended = 0;
    for (size_t i = 0; i < s->n; i++) {
        if (i - ended == at_a_time) {
            TRY(verb_splits_await(s->verb, s->splits + ended, at_a_time));
            ended = i;
        }
        TRY(verb_split_start(s->verb, &s->splits[i]));
        VERB_ROW(s->verb, {"from", .number = s->splits[i].from.v}, {"to", .number = s->splits[i].to.v});
        verb_say(s->verb, "shard %u: accounts move to shard %u", s->splits[i].from.v, s->splits[i].to.v);
    }
    if (no_wait) {
        return OK;
    }
    TRY(verb_splits_await(s->verb, s->splits + ended, s->n - ended));
    verb_say(s->verb, "the accounts are spread over %u shards", s->shards);
    return OK;
}

static enum err shard_spread_run(struct verb *v)
{
    struct verb_shard_growth g;
    TRY(verb_growth_read(v, &g));
    if (g.now.n_splits > 0) {
        return ERR_EXISTS;
    }
    struct spread s = {.verb = v, .shards = g.shards, .receiver = 1};
    TRY(sizes_read(&s));
    goal_find(&s);
    for (struct shard_id shard = {1}; shard.v <= s.shards; shard.v++) {
        TRY(shard_plan(&s, shard));
    }
    return splits_run(&s, verb_given(v, "no_wait"));
}

VERB(shard_spread) = {
    .name = "shard spread",
    .group = GROUP_CLUSTER,
    .help = "move accounts until all shards are about the same size, for example after `shard add`",
    .params = shard_spread_params,
    .rows = shard_spread_rows,
    .errors = VERB_GROWTH_ERRORS,
    .run = shard_spread_run,
    .route = "POST /v1/balance/spread",
    .traits = VERB_LONG,
};
