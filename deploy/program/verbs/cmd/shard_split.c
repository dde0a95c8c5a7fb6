#include <inttypes.h>
#include <stdio.h>

#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/cluster/growth.h"
#include "deploy/program/verbs/input.h"
#include "deploy/program/ctl/ctl_out.h"
#include "proto/base/minmax.h"

#define SIZE_BYTES_MIN 65536

static const char what[] = "shard split";

/* --- what goes on --- */

static void adding_print(struct verb *v, const struct verb_growth *g)
{
    ctl_out_list(v, "adding");
    for (uint32_t i = 0; i < g->now.n_founding; i++) {
        const struct dir_founding *f = &g->now.founding[i];
        CTL_ROW(v, {CTL_NUMBER("shard", g->read->shards + 1 + i), .title = "added shard"},
                {CTL_NUMBERS("voters", f->voters, f->n_voters), .before = "\tvoters="},
                {CTL_TEXT("state", f->led ? "waits for the shards before it" : "waits for a majority of its voters")});
    }
    ctl_out_end(v);
}

static enum err splits_print(struct verb *v, const struct verb_growth *g)
{
    ctl_out_list(v, "splits");
    for (uint32_t i = 0; i < g->now.n_splits; i++) {
        Pb__ReadShardSize req = PB__READ_SHARD_SIZE__INIT;
        Pb__Split split;
        const Pb__ReadShardSizeResult *size = NULL;
        dir_split_to(&g->now.splits[i], &split);
        req.split = &split;
        TRY(verb_shard_size(v, g->now.splits[i].from, &req, &size));
        CTL_ROW(v, {CTL_NUMBER("from", split.from), .title = "split shard"},
                {CTL_NUMBER("to", split.to), .before = "\tto="},
                {CTL_NUMBER("accounts_left", size->left), .before = "\taccounts_left="});
    }
    ctl_out_end(v);
    return OK;
}

static enum err large_print(struct verb *v, const struct verb_growth *g)
{
    const Pb__ReadShardSize req = PB__READ_SHARD_SIZE__INIT;
    ctl_out_list(v, "large");
    for (struct shard_id shard = {1}; shard.v <= g->shards; shard.v++) {
        const Pb__ReadShardSizeResult *size;
        if (!dir_growth_is_large(&g->now, shard)) {
            continue;
        }
        TRY(verb_shard_size(v, shard, &req, &size));
        CTL_ROW(
            v, {CTL_NUMBER("shard", shard.v), .title = "large shard"},
            {CTL_BYTES("bytes", size->bytes), .before = "\tbytes="},
            {CTL_NUMBER("accounts", size->accounts), .before = "\taccounts="},
            {CTL_TEXT("state", size->accounts == 1 ? "one account, which cannot be split" : "new accounts avoid it")});
    }
    ctl_out_end(v);
    return OK;
}

static enum err status_print(struct verb *v)
{
    struct verb_growth g;
    TRY(verb_growth_read(v, &g));
    ctl_out_object(v);
    CTL_FIELDS(v, {CTL_NUMBER("shards", g.shards)}, {CTL_NUMBER("wanted", u32_max(g.shards, g.now.wanted))},
               {CTL_BYTES("size", dir_growth_split_bytes(&g.now))}, {CTL_BOOL("stopped", g.now.stopped)});
    adding_print(v, &g);
    TRY(splits_print(v, &g));
    TRY(large_print(v, &g));
    ctl_out_end(v);
    return OK;
}

/* --- the settings --- */

static const char *settings_words(struct verb *v, uint64_t bytes, bool stopped)
{
    return arena_printf(&v->arena, "split_size=%" PRIu64 " stopped=%s", bytes, stopped ? "yes" : "no");
}

static enum err settings_change(struct verb *v, const Pb__OpSplitSet *op)
{
    struct verb_growth g;
    TRY(verb_growth_read(v, &g));
    const uint64_t bytes = op->split_bytes != 0 ? op->split_bytes : dir_growth_split_bytes(&g.now);
    verb_audit(v, "cluster", settings_words(v, dir_growth_split_bytes(&g.now), g.now.stopped != 0),
               settings_words(v, bytes, op->stop || (g.now.stopped && !op->resume)));
    return verb_call(v, (struct shard_id){0}, (struct account_id){0}, METHOD_SPLIT_SET, &op->base, NULL);
}

static int settings_run(struct verb *v, Pb__OpSplitSet *op, const char *size)
{
    if (size != NULL && !old_bytes(what, size, &op->split_bytes)) {
        return 1;
    }
    if (size != NULL && op->split_bytes < SIZE_BYTES_MIN) {
        fprintf(stderr, "pillarbox ctl: %s: --size is at least 64 KiB; --stop turns splitting off\n", what);
        return 1;
    }
    enum err e = settings_change(v, op);
    return verb_growth_exit(what, e);
}

/* --- one shard --- */

/* ERR_NOTFOUND: it has fewer than two accounts. */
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
        return ERR_NOTFOUND;
    }
    *out = (struct dir_split){.from = shard, .first = 1, .last = size->lasts[0], .stays = size->largest};
    return OK;
}

static enum err shard_halve(struct verb *v, const struct verb_growth *g, struct shard_id shard, bool no_wait)
{
    struct dir_split split;
    if (dir_growth_splits(&g->now, shard)) {
        return ERR_EXISTS;
    }
    TRY(half_find(v, shard, &split));
    TRY(verb_split_start(v, &split));
    printf("shard %u: accounts move to the new shard %u\n", shard.v, split.to.v);
    if (no_wait) {
        return OK;
    }
    TRY(verb_splits_await(v, &split, 1));
    printf("shard %u is split\n", shard.v);
    return OK;
}

static int shard_run(struct verb *v, const char *text, bool no_wait)
{
    struct verb_growth g;
    uint64_t n;
    enum err e = verb_growth_read(v, &g);
    if (e != OK) {
        return verb_growth_exit(what, e);
    }
    if (slice_u64(slice_str(text), &n) != OK || n == 0 || n > g.shards) {
        fprintf(stderr, "pillarbox ctl: %s: %s: accounts live in shards 1 to %u\n", what, text, g.shards);
        return 1;
    }
    e = shard_halve(v, &g, (struct shard_id){(uint32_t)n}, no_wait);
    if (e == ERR_NOTFOUND) {
        fprintf(stderr, "pillarbox ctl: %s %s: it has fewer than two accounts, and an account cannot be split\n", what,
                text);
        return 1;
    }
    return verb_growth_exit(what, e);
}

static int shard_split_run(struct verb *v, int argc, char **argv)
{
    Pb__OpSplitSet set = PB__OP_SPLIT_SET__INIT;
    const char *size = ctl_option(&argc, argv, "--size");
    const bool status = ctl_flag(&argc, argv, "--status");
    const bool no_wait = ctl_flag(&argc, argv, "--no-wait");
    set.stop = ctl_flag(&argc, argv, "--stop");
    set.resume = ctl_flag(&argc, argv, "--resume");
    const bool settings = size != NULL || set.stop || set.resume;
    if (argc + status + settings != 1 || (no_wait && argc == 0) || (set.stop && set.resume) ||
        (!status && ctl_out_form(v) == CTL_JSON)) {
        return CTL_USAGE;
    }
    if (settings) {
        return settings_run(v, &set, size);
    }
    if (!status) {
        return shard_run(v, argv[0], no_wait);
    }
    enum err e = status_print(v);
    return verb_growth_exit(what, e);
}

VERB(shard_split) = {
    .name = "shard split",
    .old_args = "SHARD [--no-wait] | --status [--json] | [--size BYTES] [--stop | --resume]",
    .help = "move half of a shard to a new one; or show, stop or set the size of the splits that the cluster makes by "
            "itself",
    .old_run = shard_split_run,
};
