#include "deploy/admin/verbs/expunge/autoexpunge.h"
#include "deploy/admin/verbs/verb.h"
#include "proto/mail/flags.h"

static const struct verb_param autoexpunge_remove_params[] = {
    VERB_AUTOEXPUNGE_OWNER_PARAMS,
    {NULL},
};

static enum err autoexpunge_remove_run(struct verb *v)
{
    static const struct verb_autoexpunge_edits all = {
        .list = {{SPECIAL_USE_TRASH, "", true}, {SPECIAL_USE_JUNK, "", true}}, .n = 2, .replaces_mailboxes = true};
    struct verb_setting_owner owner;
    TRY(verb_autoexpunge_owner(v, &owner));
    return verb_autoexpunge_change(v, &owner, &all);
}

VERB(autoexpunge_remove) = {
    .name = "autoexpunge remove",
    .group = GROUP_RUNNING,
    .help = "remove the autoexpunge rules of a user or a domain, or those for all users; more general rules then apply",
    .usage = VERB_AUTOEXPUNGE_USAGE,
    .params = autoexpunge_remove_params,
    .run = autoexpunge_remove_run,
    .route = VERB_AUTOEXPUNGE_ROUTES("DELETE"),
    .role = ROLE_DOMAIN,
};
