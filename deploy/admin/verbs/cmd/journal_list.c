#include "deploy/admin/verbs/journal/journal.h"
#include "deploy/admin/verbs/verb.h"

static enum err journal_list_visit(struct verb *v, const Pb__Setting *setting, void *user)
{
    bool applies;
    (void)user;
    TRY(verb_journal_refresh(v, setting, &applies));
    if (applies) {
        VERB_ROW(v, VERB_JOURNAL_VALUES(setting));
    }
    return OK;
}

static enum err journal_list_run(struct verb *v)
{
    return verb_setting_list(v, VERB_JOURNAL_KIND, journal_list_visit, NULL);
}

VERB(journal_list) = {
    .name = "journal list",
    .group = GROUP_SENDING,
    .help = "list the journals of all users and domains",
    .rows = verb_journal_cells,
    .forms = FORMS_ALL,
    .run = journal_list_run,
    .route = "GET /v1/journals",
    .role = ROLE_PROVIDER,
};
