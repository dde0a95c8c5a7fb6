#include "deploy/program/ctl/ctl_balance.h"

#include "deploy/program/ctl/ctl_audit.h"
#include "deploy/program/ctl/ctl_level.h"
#include "deploy/program/ctl/ctl_nodes.h"
#include "proto/rpc/level.h"

static const struct shard_id directory = {0};

enum err ctl_balance_read(struct ctl *c, const Pb__ReadBalance *req, const Pb__ReadBalanceResult **out)
{
    ProtobufCMessage *reply = NULL;
    enum err e = ctl_call(c, directory, (struct account_id){0}, METHOD_BALANCE, &req->base, &reply);
    if (e == ERR_UNSUPPORTED && ctl_level_await(c, LEVEL_PLANS) == OK) {
        e = ctl_call(c, directory, (struct account_id){0}, METHOD_BALANCE, &req->base, &reply);
    }
    *out = (const Pb__ReadBalanceResult *)(const void *)reply;
    return e;
}

static const char *state_words(bool stopped)
{
    if (stopped) {
        return "balancing=stopped";
    }
    return "balancing=on";
}

static enum err switch_write(struct ctl *c, Pb__NodeMark stop)
{
    const Pb__ReadBalance req = PB__READ_BALANCE__INIT;
    const Pb__ReadBalanceResult *before;
    Pb__OpPlacementSet op = PB__OP_PLACEMENT_SET__INIT;
    TRY(ctl_balance_read(c, &req, &before));
    op.stop = stop;
    ctl_audit(c, "cluster", state_words(before->stopped), state_words(stop == PB__NODE_MARK__MARK_ON));
    return ctl_call(c, directory, (struct account_id){0}, METHOD_PLACEMENT_SET, &op.base, NULL);
}

int ctl_balance_switch(struct ctl *c, const char *what, Pb__NodeMark stop)
{
    enum err e = switch_write(c, stop);
    if (e != OK) {
        return ctl_level_fail(what, "", e);
    }
    return 0;
}
