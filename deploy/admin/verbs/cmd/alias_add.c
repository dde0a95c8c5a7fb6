#include "deploy/admin/verbs/aliases/alias_targets.h"
#include "deploy/admin/verbs/tokens/bearer.h"
#include "deploy/admin/verbs/transition/transition.h"
#include "deploy/admin/verbs/verb.h"
#include "storage/directory/directory.h"

static enum err alias_add_edit(struct verb *v, const struct verb_targets *old, const struct verb_targets *given,
                               struct verb_targets *made)
{
    (void)old;
    if (given->n > DIR_TARGETS_MAX) { /* Repeated addresses must not count towards the limit. */
        return verb_targets_add_all(v, made, given);
    }
    *made = *given;
    return OK;
}

static enum err alias_add_run(struct verb *v)
{
    const char *address;
    struct verb_targets old;
    TRY(verb_diversion_guard(v, "address"));
    TRY(verb_alias_targets_change(v, alias_add_edit, &address, &old));
    TRY(verb_transition_alias_stored(v, address, old.n));
    const char *replaced = verb_targets_text(v, &old);
    if (old.n > 0 && replaced != NULL) {
        verb_say(v, "%s: these targets were replaced: %s", address, verb_safe(&v->arena, replaced));
    }
    return OK;
}

VERB(alias_add) = {
    .name = "alias add",
    .group = GROUP_USERS,
    .help = "create an alias that redirects mail to other addresses, or replace its targets; use --forward if the "
            "address belongs to a user",
    .params = verb_alias_targets_params,
    .fields = verb_alias_targets_fields,
    .missing = VERB_NO_DOMAIN,
    .run = alias_add_run,
    .route = "PUT|PATCH /v1/aliases/{address}",
    .role = ROLE_DOMAIN,
};
