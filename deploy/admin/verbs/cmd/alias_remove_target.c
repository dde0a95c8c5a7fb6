#include "deploy/admin/verbs/aliases/alias_targets.h"
#include "deploy/admin/verbs/aliases/shorter_name.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/transition/transition.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param alias_remove_target_params[] = {
    {"address", PARAM_TEXT, PARAM_SUBJECT, "Address of the alias, or of the user whose mail is forwarded."},
    {"target", PARAM_TEXT, PARAM_ARG | PARAM_REPEATED | PARAM_UNSCOPED,
     "Target address to remove from the alias or forward."},
    {NULL},
};

static const struct verb_cell alias_remove_target_fields[] = {
    {"left", CELL_NUMBER, "Number of targets that the alias still has. 0 means that the alias itself was removed."},
    {NULL},
};

struct targets_removal {
    char *name;
    size_t left;
};

static enum err remove_target_edit(struct verb *v, const struct verb_targets *old, struct verb_targets *made,
                                   void *user)
{
    const struct verb_texts texts = verb_texts(v, "target");
    const struct verb_targets given = {texts.list, texts.n};
    struct targets_removal *removal = user;
    struct verb_targets unknown;
    TRY(verb_alias_removable(v, old));
    TRY(verb_targets_minus(v, &given, old, &unknown));
    if (unknown.n > 0) {
        return verb_fail_on(v, ERR_NOTFOUND, "target", verb_text(v, "address"),
                            CODED("alias.no_target address", "%s is not a target of this alias or forward"),
                            unknown.list[0]);
    }
    TRY(verb_targets_minus(v, old, &given, made));
    removal->left = made->n;
    if (made->n == 0) {
        return verb_transition_free_alias(v, removal->name);
    }
    return OK;
}

static enum err alias_remove_target_run(struct verb *v)
{
    struct targets_removal removal = {.left = 0};
    TRY(verb_name(v, verb_text(v, "address"), &removal.name));
    TRY(verb_alias_change(v, removal.name, remove_target_edit, &removal));
    VERB_FIELDS(v, {"left", .number = removal.left});
    if (removal.left == 0) {
        verb_say(v, "%s: no target is left, so the alias was removed", verb_text(v, "address"));
        verb_freed_address_warn(v, removal.name);
    }
    return OK;
}

VERB(alias_remove_target) = {
    .name = "alias remove-target",
    .group = GROUP_USERS,
    .help = "remove targets from an alias or a forward; removing the last target removes the alias or forward itself",
    .params = alias_remove_target_params,
    .fields = alias_remove_target_fields,
    .missing = VERB_NO_ALIAS,
    .run = alias_remove_target_run,
    .route = "DELETE /v1/aliases/{address}/targets/{target}",
    .role = ROLE_DOMAIN,
};
