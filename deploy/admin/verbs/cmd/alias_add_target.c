#include "deploy/admin/verbs/aliases/alias_targets.h"
#include "deploy/admin/verbs/tokens/bearer.h"
#include "deploy/admin/verbs/transition/transition.h"
#include "deploy/admin/verbs/verb.h"

static enum err add_target_edit(struct verb *v, const struct verb_targets *old, const struct verb_targets *given,
                                struct verb_targets *made)
{
    TRY(verb_targets_add_all(v, made, old));
    return verb_targets_add_all(v, made, given);
}

static enum err alias_add_target_run(struct verb *v)
{
    const char *address;
    struct verb_targets old;
    TRY(verb_diversion_guard(v, "address"));
    TRY(verb_alias_targets_change(v, add_target_edit, &address, &old));
    return verb_transition_alias_stored(v, address, old.n);
}

VERB(alias_add_target) = {
    .name = "alias add-target",
    .group = GROUP_USERS,
    .help = "add targets to an alias, creating the alias if necessary; use --forward if the address belongs to a user",
    .params = verb_alias_targets_params,
    .fields = verb_alias_targets_fields,
    .missing = VERB_NO_DOMAIN,
    .run = alias_add_target_run,
    .route = "POST /v1/aliases/{address}/targets",
    .role = ROLE_DOMAIN,
};
