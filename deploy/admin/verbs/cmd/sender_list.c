#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param sender_list_params[] = {
    {"user", PARAM_ADDRESS, PARAM_OPTIONAL_SUBJECT | PARAM_STRICT, "List only the entries of this user."},
    {NULL},
};

static const struct verb_cell sender_list_rows[] = {
    {"user", CELL_TEXT, "Email address of the user whose list contains the sender."},
    {"sender", CELL_TEXT, "Address of the sender, or @DOMAIN for all senders of a domain."},
    {"list", CELL_TEXT, "The list that contains the sender: blocked or allowed."},
    {NULL},
};

static void entry_rows(struct verb *v, const char *user, char *const *entries, size_t n, const char *list)
{
    for (size_t i = 0; i < n; i++) {
        VERB_ROW(v, {"user", .text = user}, {"sender", .text = entries[i]}, {"list", .text = list});
    }
}

static enum err lists_give(struct verb *v, const Pb__Setting *setting, void *user)
{
    (void)user;
    if (setting != NULL) {
        entry_rows(v, setting->name, setting->senders->blocked, setting->senders->n_blocked, "blocked");
        entry_rows(v, setting->name, setting->senders->allowed, setting->senders->n_allowed, "allowed");
    }
    return OK;
}

static enum err sender_list_run(struct verb *v)
{
    const Pb__ResolvedTarget *account;
    Pb__Setting *setting;
    if (!verb_given(v, "user")) {
        return verb_setting_list(v, PB__SETTING_KIND__SETTING_SENDERS, lists_give, NULL);
    }
    TRY(verb_account_find(v, verb_text(v, "user"), &account));
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_SENDERS, account->name, &setting));
    return lists_give(v, setting, NULL);
}

VERB(sender_list) = {
    .name = "sender list",
    .group = GROUP_RECEIVING,
    .help = "list the blocked and allowed senders of one user, or of all users",
    .params = sender_list_params,
    .rows = sender_list_rows,
    .forms = FORMS_ALL,
    .missing = VERB_NO_USER,
    .run = sender_list_run,
};
