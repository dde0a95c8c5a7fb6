#include "deploy/program/verbs/cluster/balance.h"
#include "deploy/program/verbs/cluster/nodes.h"
#include "deploy/program/ctl/ctl_out.h"

static void shard_print(struct verb *v, const Pb__BalanceShard *s)
{
    CTL_ROW(v, {CTL_NUMBER("shard", s->plan->shard)},
            {CTL_BYTES("bytes", s->bytes), .before = "\tbytes=", .title = "size", .none = !s->reported},
            {CTL_NUMBER("requests_per_minute", s->requests), .before = "\trequests/min=", .title = "requests/min",
             .none = !s->reported || s->plan->shard == 0},
            {CTL_NUMBER("leader", s->leader), .before = "\tleader=", .none = !s->reported},
            {CTL_NUMBERS("planned", s->plan->nodes, s->plan->n_nodes), .before = "\tplanned="},
            {CTL_BOOL("pinned", s->pinned), .before = "\tpinned="});
}

static enum err shards_print(struct verb *v)
{
    Pb__ReadBalance req = PB__READ_BALANCE__INIT;
    const Pb__ReadBalanceResult *page;
    req.shards = true;
    TRY(verb_balance_read(v, &req, &page));
    ctl_out_list(v, NULL);
    for (;;) {
        for (size_t i = 0; i < page->n_shards; i++) {
            if (page->shards[i]->plan == NULL) {
                return ERR_CORRUPT;
            }
            shard_print(v, page->shards[i]);
        }
        if (page->next <= req.from) {
            ctl_out_end(v);
            return OK;
        }
        req.from = page->next;
        TRY(verb_balance_read(v, &req, &page));
    }
}

static int shard_list_run(struct verb *v, int argc, char **argv)
{
    (void)argv;
    if (argc != 0) {
        return CTL_USAGE;
    }
    enum err e = shards_print(v);
    if (e != OK) {
        return old_level_fail("shard list", "", e);
    }
    return 0;
}

VERB(shard_list) = {
    .name = "shard list",
    .old_args = "[--json]",
    .help = "list each shard's size, load and leader, the nodes that it is planned on, and whether it is pinned",
    .old_run = shard_list_run,
};
