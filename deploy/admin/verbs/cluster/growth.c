#include "deploy/admin/verbs/cluster/growth.h"

#include <inttypes.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "proto/base/minmax.h"
#include "storage/mailbox/pb.h"

#define POLL_MS 200
#define POLLS_STUCK (60000 / POLL_MS)
#define POLLS_A_LINE 25

static const struct shard_id growth_directory = {0};
static const struct account_id nobody = {0};

enum err verb_growth_read(struct verb *v, struct verb_shard_growth *out)
{
    const Pb__ReadGrowth req = PB__READ_GROWTH__INIT;
    const Pb__ReadGrowthResult *reply = NULL;
    TRY(verb_call(v, growth_directory, nobody, rpc_growth(&req, &reply)));
    out->read = reply;
    TRY(verb_shards(v, &out->shards));
    out->shards = v->shards = u32_max(out->shards, out->read->shards);
    return dir_growth_unpack(pb_slice(out->read->growth), out->read->shards, &v->arena, &out->now);
}

/* Calls `look` until it says that all is done, with an arena that lasts for one call. */
static enum err poll_until(struct verb *v, enum err (*look)(struct verb *v, void *user, bool *out_done), void *user)
{
    for (bool done = false; !done;) {
        VERB_OWN_ARENA(v);
        backend_pause(POLL_MS);
        TRY(look(v, user, &done));
    }
    return OK;
}

/* --- adding --- */

struct adding {
    uint32_t total;
    uint32_t serving;
    unsigned polls; /* since that has changed */
};

/* The node's own map counts, since the next command will go by it. */
static enum err adding_look(struct verb *v, void *user, bool *out_done)
{
    struct adding *a = user;
    const Pb__ReadMapResult *map;
    TRY(verb_map(v, &map));
    a->polls = map->shards == a->serving ? a->polls + 1 : 0;
    a->serving = v->shards = map->shards;
    *out_done = map->shards >= a->total;
    if (!*out_done && a->polls >= POLLS_STUCK) {
        return ERR_TIMEOUT;
    }
    return OK;
}

enum err verb_shards_add(struct verb *v, Pb__OpShardAdd op, uint32_t *out_before, uint32_t *out_total)
{
    struct verb_shard_growth g;
    const Pb__OpShardAddResult *added = NULL;
    TRY(verb_growth_read(v, &g));
    const uint32_t before = u32_max(g.shards, g.now.wanted);
    op.shards = g.shards;
    verb_audit(v, "cluster", arena_printf(&v->arena, "shards=%u", before),
               arena_printf(&v->arena, "shards=%u", u32_max(before + op.more, op.total)));
    TRY(verb_call(v, growth_directory, nobody, rpc_shard_add(&op, &added)));
    struct adding a = {.total = added->wanted};
    *out_before = g.shards;
    *out_total = a.total;
    return poll_until(v, adding_look, &a);
}

enum err verb_shards_grow(struct verb *v, uint32_t total)
{
    Pb__OpShardAdd op = PB__OP_SHARD_ADD__INIT;
    uint32_t before;
    op.total = total;
    return verb_shards_add(v, op, &before, &total);
}

/* --- splits --- */

enum err verb_shard_size(struct verb *v, struct shard_id shard, const Pb__ReadShardSize *req,
                         const Pb__ReadShardSizeResult **out)
{
    return verb_call(v, shard, nobody, rpc_shard_size(req, out));
}

enum err verb_split_start(struct verb *v, struct dir_split *io_split)
{
    Pb__OpSplitStart op = PB__OP_SPLIT_START__INIT;
    Pb__Split split;
    Pb__Split *list = &split;
    const Pb__OpSplitStartResult *started = NULL;
    dir_split_to(io_split, &split);
    op.n_splits = 1;
    op.splits = &list;
    TRY(verb_shards(v, &op.shards));
    verb_audit(v, arena_printf(&v->arena, "shard %u", split.from), "",
               split.to == 0 ? "split_to=new" : arena_printf(&v->arena, "split_to=%u", split.to));
    TRY(verb_call(v, growth_directory, nobody, rpc_split_start(&op, &started)));
    if (started->n_to != 1) {
        return ERR_HERE(ERR_CORRUPT);
    }
    io_split->to.v = started->to[0];
    return OK;
}

struct awaited {
    const struct dir_split *splits;
    size_t n;
    unsigned polls;
    uint64_t left; /* as said last */
};

static bool goes_on(const struct dir_growth *g, const struct awaited *w)
{
    for (size_t i = 0; i < w->n * g->n_splits; i++) {
        if (memcmp(&w->splits[i % w->n], &g->splits[i / w->n], sizeof(g->splits[0])) == 0) {
            return true;
        }
    }
    return false;
}

static void left_behind_say(struct verb *v, struct shard_id shard, const Pb__ReadShardSizeResult *size)
{
    for (size_t i = 0; i < size->n_left_behind; i++) {
        verb_say(
            v,
            CODED("split.account_stays account shard",
                  "account %" PRIu64
                  " stays in shard %u, because the attempts to move the account blocked writes to it for too long"),
            size->left_behind[i], shard.v);
    }
}

/* Once the splits have ended, this also names the accounts that were left behind. */
static enum err accounts_left(struct verb *v, const struct awaited *w, bool ended, uint64_t *out)
{
    *out = 0;
    for (size_t i = 0; i < w->n; i++) {
        Pb__ReadShardSize req = PB__READ_SHARD_SIZE__INIT;
        Pb__Split split;
        const Pb__ReadShardSizeResult *size;
        dir_split_to(&w->splits[i], &split);
        req.split = &split;
        TRY(verb_shard_size(v, w->splits[i].from, &req, &size));
        *out += size->left;
        if (ended) {
            left_behind_say(v, w->splits[i].from, size);
        }
    }
    return OK;
}

static enum err splits_look(struct verb *v, void *user, bool *out_done)
{
    struct awaited *w = user;
    struct verb_shard_growth g;
    uint64_t left;
    TRY(verb_growth_read(v, &g));
    *out_done = !goes_on(&g.now, w);
    if (!*out_done && w->polls++ % POLLS_A_LINE != 0) {
        return OK;
    }
    TRY(accounts_left(v, w, *out_done, &left));
    if (*out_done && left > 0) {
        return ERR_STALE;
    }
    if (!*out_done && left != w->left) {
        verb_say(v, CODED("split.accounts_left accounts", "accounts left to move: %" PRIu64), left);
        verb_flush(v);
        w->left = left;
    }
    return OK;
}

enum err verb_splits_await(struct verb *v, const struct dir_split *splits, size_t n)
{
    struct awaited w = {.splits = splits, .n = n};
    return poll_until(v, splits_look, &w);
}
