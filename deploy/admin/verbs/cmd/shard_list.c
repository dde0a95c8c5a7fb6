#include "deploy/admin/verbs/cluster/balance.h"

static const struct verb_cell shard_list_rows[] = {
    {"shard", CELL_NUMBER, "Shard number. Shard 0 is the directory of domains and users."},
    {"bytes", CELL_BYTES, "Size of one replica of the shard.", .before = "\tbytes=", .title = "size"},
    {"requests_per_minute", CELL_NUMBER, "Load on the shard, in requests per minute.",
     .before = "\trequests/min=", .title = "requests/min"},
    {"leader", CELL_NUMBER, "ID of the node that leads the shard.", .before = "\tleader="},
    {"planned", CELL_NUMBERS,
     "IDs of the nodes that should hold a replica of the shard, according to the placement plan.",
     .before = "\tplanned="},
    {"pinned", CELL_BOOL,
     "Whether an operator has assigned (pinned) the shard to specific nodes, which overrides automatic placement.",
     .before = "\tpinned="},
    {NULL},
};

static enum err shard_row(struct verb *v, const Pb__BalanceShard *s)
{
    if (s->plan == NULL) {
        return ERR_HERE(ERR_CORRUPT);
    }
    VERB_ROW(v, {"shard", .number = s->plan->shard}, {"bytes", .number = s->bytes, .none = !s->reported},
             {"requests_per_minute", .number = s->requests, .none = !s->reported || s->plan->shard == 0},
             {"leader", .number = s->leader, .none = !s->reported},
             {"planned", .numbers = s->plan->nodes, .n = s->plan->n_nodes}, {"pinned", .flag = s->pinned});
    return OK;
}

static enum err shard_list_run(struct verb *v)
{
    Pb__ReadBalance req = PB__READ_BALANCE__INIT;
    req.shards = true;
    for (;;) {
        const Pb__ReadBalanceResult *page;
        TRY(verb_balance_read(v, &req, &page));
        for (size_t i = 0; i < page->n_shards; i++) {
            TRY(shard_row(v, page->shards[i]));
        }
        if (page->next <= req.from) {
            return OK;
        }
        req.from = page->next;
    }
}

VERB(shard_list) = {
    .name = "shard list",
    .group = GROUP_CLUSTER,
    .help = "list each shard's size, load, leader and planned nodes, and whether an operator has pinned it to specific "
            "nodes",
    .rows = shard_list_rows,
    .forms = FORMS_ALL,
    .run = shard_list_run,
    .route = "GET /v1/shards",
};
