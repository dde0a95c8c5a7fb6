#include "deploy/admin/verbs/aliases/alias_targets.h"
#include "deploy/admin/verbs/aliases/shorter_name.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/transition/transition.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param alias_remove_params[] = {
    {"address", PARAM_TEXT, PARAM_SUBJECT, "Address of the alias, or @DOMAIN for a catch-all."},
    {NULL},
};

static enum err alias_remove_edit(struct verb *v, const struct verb_targets *old, struct verb_targets *, void *name)
{
    TRY(verb_alias_removable(v, old));
    return verb_transition_free_alias(v, name);
}

static enum err alias_remove_run(struct verb *v)
{
    char *name;
    TRY(verb_name(v, verb_text(v, "address"), &name));
    TRY(verb_alias_change(v, name, alias_remove_edit, name));
    verb_freed_address_warn(v, name);
    return OK;
}

VERB(alias_remove) = {
    .name = "alias remove",
    .group = GROUP_USERS,
    .help = "remove an alias, take it off other aliases, and end the rights to send from it",
    .params = alias_remove_params,
    .missing = VERB_NO_ALIAS,
    .run = alias_remove_run,
    .route = "DELETE /v1/aliases/{address}",
    .role = ROLE_DOMAIN,
};
