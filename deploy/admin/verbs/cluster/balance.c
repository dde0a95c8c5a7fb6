#include "deploy/admin/verbs/cluster/balance.h"

#include "deploy/admin/verbs/access/audit.h"

static const struct shard_id directory = {0};

enum err verb_balance_read(struct verb *v, const Pb__ReadBalance *req, const Pb__ReadBalanceResult **out)
{
    return verb_call(v, directory, (struct account_id){0}, rpc_balance(req, out));
}

static const char *state_words(bool stopped)
{
    if (stopped) {
        return "balancing=stopped";
    }
    return "balancing=on";
}

enum err verb_balance_switch(struct verb *v, Pb__NodeMark stop)
{
    const Pb__ReadBalance req = PB__READ_BALANCE__INIT;
    const Pb__ReadBalanceResult *before;
    Pb__OpPlacementSet op = PB__OP_PLACEMENT_SET__INIT;
    TRY(verb_balance_read(v, &req, &before));
    op.stop = stop;
    verb_audit(v, "cluster", state_words(before->stopped), state_words(stop == PB__NODE_MARK__MARK_ON));
    return verb_call(v, directory, (struct account_id){0}, rpc_placement_set(&op));
}
