#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/verbs/sending/queue.h"

static enum err account_hold(struct verb *v, const char *user, const char *reason)
{
    const Pb__ResolvedTarget *t;
    TRY(verb_account_find(v, user, &t));
    return verb_queue_hold_account(v, (struct shard_id){t->shard}, (struct account_id){t->account}, t->name, reason);
}

static int queue_hold_run(struct verb *v, int argc, char **argv)
{
    const char *user = ctl_option(&argc, argv, "--account");
    const char *reason = "held by the operator";
    if (user == NULL) {
        return verb_queue_change(v, PB__OP_QUEUE_CHANGE__HOW__HOLD, argc, argv);
    }
    if (!verb_queue_reason("queue hold", &argc, argv, &reason) || argc != 0 || ctl_out_form(v) == CTL_JSON) {
        return CTL_USAGE;
    }
    enum err e = account_hold(v, user, reason);
    if (e != OK) {
        return old_missing("queue hold", user, e, VERB_NO_USER);
    }
    return 0;
}

VERB(queue_hold) = {
    .name = "queue hold",
    .old_args = "((ID | FILTER... | --all) [--json] | --account USER) [--reason TEXT]",
    .help =
        "keep queued mail from leaving; with --account also all that the user sends later (filters: see `queue list`)",
    .old_run = queue_hold_run,
};
