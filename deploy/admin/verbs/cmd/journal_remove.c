#include "deploy/admin/verbs/journal/journal.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param journal_remove_params[] = {
    VERB_JOURNAL_OWNER_PARAM,
    {NULL},
};

static enum err journal_remove_run(struct verb *v)
{
    struct verb_setting_owner owner;
    TRY(verb_setting_owner(v, &owner));
    return verb_journal_change(v, &owner, &(struct verb_journal_edit){.remove = true});
}

VERB(journal_remove) = {
    .name = "journal remove",
    .group = GROUP_SENDING,
    .help = "stop copying the mail of a user or a domain; copies that are already queued are still sent",
    .params = journal_remove_params,
    .run = journal_remove_run,
    .route = VERB_JOURNAL_ROUTES("DELETE"),
    .role = ROLE_TENANT,
};
