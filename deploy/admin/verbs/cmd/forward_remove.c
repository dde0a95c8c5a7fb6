#include "deploy/admin/verbs/aliases/forward.h"
#include "deploy/admin/verbs/context/resource.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/alias_mark.h"

static const struct verb_param forward_remove_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Address of the user."},
    {NULL},
};

static enum err forward_remove_edit(struct verb *v, const struct verb_targets *old, struct verb_targets *made,
                                    void *name)
{
    struct verb_forward forward;
    (void)made;
    TRY(verb_forward_of(v, name, old, &forward));
    return verb_precondition(v, true, verb_forward_version(&forward));
}

static enum err forward_remove_run(struct verb *v)
{
    const Pb__ResolvedTarget *account;
    TRY(verb_account_find(v, verb_text(v, "address"), &account));
    TRY(verb_alias_change_of(v, account->name, account->account, forward_remove_edit, account->name));
    return verb_forward_mark_end(v, account->name, (struct account_id){account->account});
}

VERB(forward_remove) = {
    .name = "forward remove",
    .group = GROUP_USERS,
    .help = "stop forwarding a user's mail",
    .params = forward_remove_params,
    .missing = VERB_NO_USER,
    .run = forward_remove_run,
    .route = "DELETE /v1/users/{address}/forward",
    .role = ROLE_USER,
};
