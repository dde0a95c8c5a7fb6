#include <inttypes.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/cluster/growth.h"
#include "deploy/admin/verbs/cluster/shards.h"
#include "proto/base/minmax.h"

#define SIZE_BYTES_MIN 65536

/* The directory's leader may know of more shards than the node that is asked. */
static enum err split_shard_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    struct verb_shard_growth g;
    TRY(verb_growth_read(v, &g));
    return verb_account_shard_check(v, p, text, out);
}

static enum err size_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out_bytes)
{
    TRY(verb_type_check(v, p, text, out_bytes));
    if (*out_bytes < SIZE_BYTES_MIN) {
        return verb_fail(
            v, ERR_INVAL, p->name,
            CODED("split.small_size",
                  "--size must be at least 64 KiB; to turn automatic splitting of shards off, use --stop"));
    }
    return OK;
}

static const struct verb_param shard_split_params[] = {
    {"shard", PARAM_NUMBER, PARAM_ARG, "Number of the shard to split.", .excludes = "status|size|stop|resume",
     .check = split_shard_check},
    {"no_wait", PARAM_FLAG, PARAM_OPTION,
     "Start splitting the shard, and return without waiting for the split to finish.", .needs = "shard"},
    {"status", PARAM_FLAG, PARAM_OPTION,
     "Show the settings for the automatic splitting of shards, and the splits in progress.",
     .excludes = "size|stop|resume"},
    {"size", PARAM_BYTES, PARAM_OPTION, "Set the size at which a shard is split automatically.", .label = "BYTES",
     .check = size_check},
    {"stop", PARAM_FLAG, PARAM_OPTION, "Stop the shard splits that are in progress, and turn automatic splitting off.",
     .excludes = "resume"},
    {"resume", PARAM_FLAG, PARAM_OPTION, "Turn the automatic splitting of large shards on again."},
    {NULL},
};

static const struct verb_cell adding_cells[] = {
    {"shard", CELL_NUMBER, "Number of the new shard, which is not in service yet.", .title = "added shard"},
    {"voters", CELL_NUMBERS, "IDs of the nodes that are the new shard's initial voters.", .before = "\tvoters="},
    {"state", CELL_TEXT, "What the new shard is waiting for before it can enter service."},
    {NULL},
};

static const struct verb_cell split_cells[] = {
    {"from", CELL_NUMBER, "Number of the shard that the accounts move from.", .title = "split shard"},
    {"to", CELL_NUMBER, "Number of the shard that the accounts move to.", .before = "\tto="},
    {"accounts_left", CELL_NUMBER, "Number of accounts that the split has not yet moved to the new shard.",
     .before = "\taccounts_left="},
    {NULL},
};

static const struct verb_cell large_cells[] = {
    {"shard", CELL_NUMBER, "Number of a shard that is larger than the size at which shards are split automatically.",
     .title = "large shard"},
    {"bytes", CELL_BYTES, "Size of the shard.", .before = "\tbytes="},
    {"accounts", CELL_NUMBER, "Number of accounts in the shard.", .before = "\taccounts="},
    {"state", CELL_TEXT,
     "Short text that says what the cluster does about this oversized shard, such as placing new accounts elsewhere."},
    {"left_behind", CELL_NUMBERS,
     "IDs of up to 100 accounts that stay in this shard, because shard splits have given up trying to move them.",
     .only = FORM_JSON},
    {NULL},
};

static const struct verb_cell shard_split_fields[] = {
    {"to", CELL_NUMBER,
     "Number of the new shard, if this request started a split. All other fields are returned only if `status` was "
     "given.",
     .only = FORM_DATA},
    {"shards", CELL_NUMBER, "Number of shards in service, not counting the directory shard (shard 0)."},
    {"wanted", CELL_NUMBER, "Number of shards, including the ones that are still being added."},
    {"size", CELL_BYTES, "Size at which a shard is split automatically."},
    {"stopped", CELL_BOOL, "Whether the automatic splitting of large shards is turned off."},
    {"adding", CELL_LIST, "Shards that are being added.", .cells = adding_cells},
    {"splits", CELL_LIST, "Shard splits that are in progress.", .cells = split_cells},
    {"large", CELL_LIST, "Shards that are larger than the size at which shards are split automatically.",
     .cells = large_cells},
    {NULL},
};

/* --- what goes on --- */

static void adding_list(struct verb *v, const struct verb_shard_growth *g)
{
    verb_list(v, "adding");
    for (uint32_t i = 0; i < g->now.n_founding; i++) {
        const struct dir_founding *f = &g->now.founding[i];
        VERB_ROW(v, {"shard", .number = g->read->shards + 1 + i}, {"voters", .numbers = f->voters, .n = f->n_voters},
                 {"state", .text = f->led ? "waits for the shards before it" : "waits for a majority of its voters"});
    }
}

static enum err splits_list(struct verb *v, const struct verb_shard_growth *g)
{
    verb_list(v, "splits");
    for (uint32_t i = 0; i < g->now.n_splits; i++) {
        Pb__ReadShardSize req = PB__READ_SHARD_SIZE__INIT;
        Pb__Split split;
        const Pb__ReadShardSizeResult *size = NULL;
        dir_split_to(&g->now.splits[i], &split);
        req.split = &split;
        TRY(verb_shard_size(v, g->now.splits[i].from, &req, &size));
        VERB_ROW(v, {"from", .number = split.from}, {"to", .number = split.to},
                 {"accounts_left", .number = size->left});
    }
    return OK;
}

static const char *large_state(const Pb__ReadShardSizeResult *size)
{
    if (size->accounts == 1) {
        return "one account, which cannot be split";
    }
    return size->n_left_behind > 0 ? "new accounts avoid it, and splits leave some of its accounts behind"
                                   : "new accounts avoid it";
}

static enum err large_list(struct verb *v, const struct verb_shard_growth *g)
{
    const Pb__ReadShardSize req = PB__READ_SHARD_SIZE__INIT;
    verb_list(v, "large");
    for (struct shard_id shard = {1}; shard.v <= g->shards; shard.v++) {
        const Pb__ReadShardSizeResult *size;
        if (!dir_growth_is_large(&g->now, shard)) {
            continue;
        }
        TRY(verb_shard_size(v, shard, &req, &size));
        VERB_ROW(v, {"shard", .number = shard.v}, {"bytes", .number = size->bytes},
                 {"accounts", .number = size->accounts}, {"state", .text = large_state(size)},
                 {"left_behind", .numbers = size->left_behind, .n = size->n_left_behind});
    }
    return OK;
}

static enum err status_show(struct verb *v, const struct verb_shard_growth *g)
{
    VERB_FIELDS(v, {"shards", .number = g->shards}, {"wanted", .number = u32_max(g->shards, g->now.wanted)},
                {"size", .number = dir_growth_split_bytes(&g->now)}, {"stopped", .flag = g->now.stopped});
    adding_list(v, g);
    TRY(splits_list(v, g));
    return large_list(v, g);
}

/* --- the settings --- */

static const char *settings_words(struct verb *v, uint64_t bytes, bool stopped)
{
    return arena_printf(&v->arena, "split_size=%" PRIu64 " stopped=%s", bytes, stopped ? "yes" : "no");
}

static enum err settings_change(struct verb *v, const struct verb_shard_growth *g)
{
    Pb__OpSplitSet op = PB__OP_SPLIT_SET__INIT;
    const uint64_t before = dir_growth_split_bytes(&g->now);
    op.split_bytes = verb_number(v, "size");
    op.stop = verb_given(v, "stop");
    op.resume = verb_given(v, "resume");
    verb_audit(
        v, "cluster", settings_words(v, before, g->now.stopped != 0),
        settings_words(v, op.split_bytes != 0 ? op.split_bytes : before, op.stop || (g->now.stopped && !op.resume)));
    return verb_directory_call(v, rpc_split_set(&op));
}

/* --- one shard --- */

static enum err half_find(struct verb *v, struct shard_id shard, struct dir_split *out)
{
    Pb__ReadShardSize req = PB__READ_SHARD_SIZE__INIT;
    const Pb__ReadShardSizeResult *size;
    TRY(verb_shard_size(v, shard, &req, &size));
    uint64_t half = size->bytes / 2;
    req.n_parts = 1;
    req.parts = &half;
    TRY(verb_shard_size(v, shard, &req, &size));
    if (size->n_lasts != 1 || size->lasts[0] == 0) {
        return verb_fail_on(
            v, ERR_NOTFOUND, "shard", verb_text(v, "shard"),
            size->accounts < 2
                ? CODED("split.few_accounts", "the shard cannot be split, because it has fewer than two accounts")
                : CODED("split.immovable",
                        "the shard cannot be split, because none of its accounts can be moved: the largest "
                        "account always stays in the shard, and attempts to move the other accounts have "
                        "failed too often (see `pillarbox ctl account move`)"));
    }
    *out = (struct dir_split){.from = shard, .first = 1, .last = size->lasts[0], .stays = size->largest};
    return OK;
}

static enum err shard_halve(struct verb *v, const struct verb_shard_growth *g, struct shard_id shard)
{
    struct dir_split split;
    if (dir_growth_splits(&g->now, shard)) {
        return ERR_EXISTS;
    }
    TRY(half_find(v, shard, &split));
    TRY(verb_split_start(v, &split));
    VERB_FIELDS(v, {"to", .number = split.to.v});
    verb_say(v, "shard %u: accounts move to the new shard %u", shard.v, split.to.v);
    if (verb_given(v, "no_wait")) {
        return OK;
    }
    TRY(verb_splits_await(v, &split, 1));
    verb_say(v, "shard %u is split", shard.v);
    return OK;
}

static enum err shard_split_run(struct verb *v)
{
    struct verb_shard_growth g;
    if (verb_form(v) == FORM_JSON && !verb_given(v, "status")) {
        return verb_misuse(v, "status", CODED("move.no_json", "JSON output is available only with --status"));
    }
    TRY(verb_growth_read(v, &g));
    if (verb_given(v, "status")) {
        return status_show(v, &g);
    }
    if (verb_given(v, "shard")) {
        return shard_halve(v, &g, (struct shard_id){(uint32_t)verb_number(v, "shard")});
    }
    return settings_change(v, &g);
}

VERB(shard_split) = {
    .name = "shard split",
    .group = GROUP_CLUSTER,
    .help = "move half of a shard to a new shard; or show, stop or resume automatic splits, or set the size that "
            "triggers them",
    .params = shard_split_params,
    .usage = "SHARD [--no-wait] | --status [--json] | [--size BYTES] [--stop | --resume]",
    .fields = shard_split_fields,
    .forms = FORMS_ALL,
    .errors = VERB_GROWTH_ERRORS,
    .run = shard_split_run,
    .route = "POST /v1/shard-splits",
    .traits = VERB_LONG,
};
