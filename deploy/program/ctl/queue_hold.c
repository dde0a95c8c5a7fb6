#include "deploy/program/ctl_input.h"
#include "deploy/program/ctl_queue.h"

static enum err account_hold(struct ctl *c, const char *user, const char *reason)
{
    struct shard_id shard;
    struct account_id account;
    TRY(ctl_account(c, user, &shard, &account));
    return ctl_queue_switch(c, shard, account, reason);
}

static int queue_hold_run(struct ctl *c, int argc, char **argv)
{
    const char *user = ctl_option(&argc, argv, "--account");
    const char *reason = "held by the operator";
    if (user == NULL) {
        return ctl_queue_change(c, PB__OP_QUEUE_CHANGE__HOW__HOLD, argc, argv);
    }
    if (!ctl_queue_reason("queue hold", &argc, argv, &reason) || argc != 0) {
        return CTL_USAGE;
    }
    enum err e = account_hold(c, user, reason);
    if (e != OK) {
        return ctl_missing("queue hold", user, e, CTL_NO_USER);
    }
    return 0;
}

CTL_CMD(queue_hold) = {
    .name = "queue hold",
    .args = "((ID | FILTER... | --all) [--json] | --account USER) [--reason TEXT]",
    .help =
        "keep queued mail from leaving; with --account also all that the user sends later (filters: see `queue list`)",
    .run = queue_hold_run,
};
