#include "deploy/admin/verbs/context/role.h"
#include "deploy/admin/verbs/journal/journal.h"
#include "deploy/admin/verbs/tokens/bearer.h"
#include "deploy/admin/verbs/verb.h"

/* A customer may repeat the hidden target that `journal show` returned. */
static enum err journal_set_target_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    if (verb_is_scoped(v) && strcmp(text, VERB_JOURNAL_HIDDEN) == 0) {
        return OK;
    }
    return verb_type_check(v, p, text, out);
}

static const struct verb_param journal_set_params[] = {
    VERB_JOURNAL_OWNER_PARAM,
    {"to", PARAM_ADDRESS, PARAM_OPTION | PARAM_UNSCOPED,
     "Address that gets the copies: a user, or an address at another server. A customer can name only one of its own "
     "users.",
     .label = "ADDRESS", .check = journal_set_target_check},
    {"junk", PARAM_BOOL, PARAM_OPTION, "Whether junk mail is copied too. A new journal copies it."},
    {NULL},
};

static enum err journal_set_run(struct verb *v)
{
    struct verb_setting_owner owner;
    Pb__Setting *setting;
    const struct verb_journal_edit edit = {
        .to = verb_text(v, "to"), .sets_junk = verb_given(v, "junk"), .junk = verb_number(v, "junk") != 0};
    TRY(verb_setting_owner(v, &owner));
    if (owner.user != NULL) {
        TRY(verb_administrator_guard(v, "domain", owner.name));
    }
    TRY(verb_journal_change(v, &owner, &edit));
    TRY(verb_journal_get(v, owner.name, &setting));
    if (setting != NULL) { /* A dry run has stored nothing. */
        VERB_FIELDS(v, VERB_JOURNAL_VALUES(setting));
    }
    return OK;
}

VERB(journal_set) = {
    .name = "journal set",
    .group = GROUP_SENDING,
    .help = "send a copy of all mail from and to a user or a domain to an archiver",
    .params = journal_set_params,
    .fields = verb_journal_cells,
    .forms = FORMS_ALL,
    .run = journal_set_run,
    .route = VERB_JOURNAL_ROUTES("PUT|PATCH"),
    .role = ROLE_TENANT,
};
