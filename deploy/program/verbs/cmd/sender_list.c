#include "deploy/program/verbs/directory/identity.h"
#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/verbs/directory/setting.h"

static void print_entries(struct verb *v, const char *user, char *const *entries, size_t n, const char *list)
{
    for (size_t i = 0; i < n; i++) {
        CTL_ROW(v, {CTL_TEXT("user", user)}, {CTL_TEXT("sender", entries[i])}, {CTL_TEXT("list", list)});
    }
}

static enum err print_lists(struct verb *v, const Pb__Setting *setting, void *user)
{
    (void)user;
    if (setting != NULL) {
        print_entries(v, setting->name, setting->senders->blocked, setting->senders->n_blocked, "blocked");
        print_entries(v, setting->name, setting->senders->allowed, setting->senders->n_allowed, "allowed");
    }
    return OK;
}

static enum err print_user(struct verb *v, const char *address)
{
    const Pb__ResolvedTarget *account;
    Pb__Setting *setting;
    if (address[0] == '\0') {
        return verb_setting_list(v, PB__SETTING_KIND__SETTING_SENDERS, print_lists, NULL);
    }
    TRY(verb_account_find(v, address, &account));
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_SENDERS, account->name, &setting));
    return print_lists(v, setting, NULL);
}

static int sender_list_run(struct verb *v, int argc, char **argv)
{
    if (argc > 1 || (argc == 1 && !old_address_check("sender list", argv[0], false))) {
        return CTL_USAGE;
    }
    const char *user = argc == 1 ? argv[0] : "";
    ctl_out_list(v, NULL);
    enum err e = print_user(v, user);
    if (e != OK) {
        return old_identity_fail("sender list", user, e);
    }
    ctl_out_end(v);
    return 0;
}

VERB(sender_list) = {
    .name = "sender list",
    .old_args = "[USER] [--json]",
    .help = "list the senders that a user, or each user, has blocked and allowed",
    .old_run = sender_list_run,
};
