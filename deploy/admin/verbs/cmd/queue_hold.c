#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/sending/queue.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param queue_hold_params[] = {
    VERB_QUEUE_CHANGE_PARAMS,
    {"account", PARAM_USER, PARAM_OPTION,
     "Hold all outgoing mail of this user, including mail that is submitted later.",
     .excludes = "id|from|to|domain|site|state|older|accepted_before|tenant|all"},
    {NULL},
};

static enum err account_hold(struct verb *v, const char *user, const char *reason)
{
    const Pb__ResolvedTarget *t;
    TRY(verb_account_find(v, user, &t));
    return verb_queue_hold_account(v, (struct shard_id){t->shard}, (struct account_id){t->account}, t->name, reason);
}

static enum err queue_hold_run(struct verb *v)
{
    const char *user = verb_text(v, "account");
    const char *reason = verb_text(v, "reason");
    if (user == NULL) {
        return verb_queue_change(v, PB__OP_QUEUE_CHANGE__HOW__HOLD);
    }
    if (verb_form(v) == FORM_JSON) {
        return verb_misuse(v, "account", CODED("queue.account_no_json", "JSON output is not available with --account"));
    }
    if (reason == NULL) {
        reason = "held by the operator";
    }
    TRY(verb_missing(v, account_hold(v, user, reason), user, VERB_NO_USER));
    if (verb_form(v) == FORM_DATA) {
        VERB_FIELDS(v, {"recipients", .number = 0}, {"accounts", .number = 1}, {"pending", .number = 0},
                    {"busy", .number = 0});
    }
    return OK;
}

VERB(queue_hold) = {
    .name = "queue hold",
    .group = GROUP_SENDING,
    .help = "put queued mail on hold so that it is not sent; with --account, or with --tenant as the only filter, also "
            "hold mail that is submitted later (see `queue list` for the filters)",
    .params = queue_hold_params,
    .usage = "((ID | FILTER... | --all) [--json] | --account USER) [--reason TEXT]",
    .fields = verb_queue_change_fields,
    .forms = FORM_JSON,
    .run = queue_hold_run,
    .route = "POST /v1/queue/hold",
    .role = ROLE_PROVIDER,
    .traits = VERB_LONG,
};
