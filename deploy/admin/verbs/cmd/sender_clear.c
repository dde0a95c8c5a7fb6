#include "deploy/admin/verbs/context/resource.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/users/senders.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param sender_clear_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Email address of the user."},
    {NULL},
};

static enum err sender_clear_edit(struct verb *v, const struct verb_senders *given, struct verb_senders *io)
{
    TRY(verb_precondition(v, true, verb_senders_version(io)));
    *io = *given;
    return OK;
}

static enum err sender_clear_run(struct verb *v)
{
    const Pb__ResolvedTarget *account;
    TRY(verb_account_find(v, verb_text(v, "address"), &account));
    return verb_senders_change(v, account->name, sender_clear_edit, &(struct verb_senders){.blocked.n = 0});
}

VERB(sender_clear) = {
    .name = "sender clear",
    .group = GROUP_RECEIVING,
    .help = "empty a user's lists of blocked and allowed senders",
    .params = sender_clear_params,
    .missing = VERB_NO_USER,
    .run = sender_clear_run,
    .route = "DELETE /v1/users/{address}/senders",
    .role = ROLE_USER,
};
