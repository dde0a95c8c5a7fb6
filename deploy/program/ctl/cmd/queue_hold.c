#include "deploy/program/ctl/ctl_input.h"
#include "deploy/program/ctl/ctl_names.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/ctl/ctl_queue.h"

static enum err account_hold(struct ctl *c, const char *user, const char *reason)
{
    const Pb__ResolvedTarget *t;
    TRY(ctl_account_find(c, user, &t));
    return ctl_queue_hold_account(c, (struct shard_id){t->shard}, (struct account_id){t->account}, t->name, reason);
}

static int queue_hold_run(struct ctl *c, int argc, char **argv)
{
    const char *user = ctl_option(&argc, argv, "--account");
    const char *reason = "held by the operator";
    if (user == NULL) {
        return ctl_queue_change(c, PB__OP_QUEUE_CHANGE__HOW__HOLD, argc, argv);
    }
    if (!ctl_queue_reason("queue hold", &argc, argv, &reason) || argc != 0 || ctl_out_form(c) == CTL_JSON) {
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
