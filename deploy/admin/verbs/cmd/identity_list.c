#include <stdio.h>

#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/aliases/aliases_of.h"
#include "deploy/admin/verbs/context/role.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param identity_list_params[] = {
    {"user", PARAM_ADDRESS, PARAM_OPTIONAL_SUBJECT | PARAM_STRICT,
     "Address of the user whose sender addresses are to be listed."},
    {NULL},
};

static const struct verb_cell identity_list_rows[] = {
    {"user", CELL_TEXT, "Address of the user who is allowed to send."},
    {"address", CELL_TEXT, "Sender address that the user may use, or @DOMAIN for any address in that domain."},
    {"kind", CELL_TEXT,
     "Reason why the user may use this sender address: `account` (the user's own address), `alias`, `catch-all`, or "
     "`grant` (allowed with `identity add`)."},
    {NULL},
};

static void identity_row(struct verb *v, const char *user, const char *address, const char *kind)
{
    VERB_ROW(v, {"user", .text = user}, {"address", .text = address}, {"kind", .text = kind});
}

static void alias_identity_row(struct verb *v, const char *user, const char *alias, const char *kind, bool sends)
{
    if (sends) {
        identity_row(v, user, alias, kind);
    }
}

static enum err grant_rows(struct verb *v, const Pb__Setting *setting, void *user)
{
    struct verb_texts grants = {.n = 0};
    (void)user;
    if (setting != NULL) {
        const Pb__Identities *all = setting->identities;
        TRY(verb_names_in_view(v, (struct verb_texts){all->grants, all->n_grants}, &grants));
    }
    for (size_t i = 0; i < grants.n; i++) {
        identity_row(v, setting->name, grants.list[i], "grant");
    }
    return OK;
}

static enum err user_identity_rows(struct verb *v, const char *address)
{
    const Pb__ResolvedTarget *account;
    Pb__Setting *grants;
    char user[512];
    TRY(verb_account_find(v, address, &account));
    snprintf(user, sizeof(user), "%s", account->name);
    identity_row(v, user, user, "account");
    TRY(verb_aliases_of(v, user, (struct account_id){account->account}, alias_identity_row));
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_IDENTITIES, user, &grants));
    return grant_rows(v, grants, NULL);
}

static enum err identity_list_run(struct verb *v)
{
    if (verb_given(v, "user")) {
        return user_identity_rows(v, verb_text(v, "user"));
    }
    if (!verb_has_role(v, ROLE_DOMAIN)) { /* a user's view has the whole domain */
        return user_identity_rows(v, verb_principal(v)->scope);
    }
    return verb_users_settings_visit(v, 0, PB__SETTING_KIND__SETTING_IDENTITIES, grant_rows, NULL);
}

VERB(identity_list) = {
    .name = "identity list",
    .group = GROUP_SENDING,
    .help = "list the addresses that a user may send as (own address, aliases and grants); without USER, list the "
            "grants of all users",
    .summary = "list the addresses that a user may send as (own address, aliases and grants); if no user is given, "
               "list the grants of all users",
    .params = identity_list_params,
    .rows = identity_list_rows,
    .forms = FORMS_ALL,
    .missing = VERB_NO_USER,
    .run = identity_list_run,
    .route = "GET /v1/identities",
    .role = ROLE_USER,
};
