#include <stdio.h>

#include "deploy/program/verbs/directory/aliases_of.h"
#include "deploy/program/verbs/directory/identity.h"
#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/ctl/ctl_out.h"

static void print_identity(struct verb *v, const char *user, const char *address, const char *kind)
{
    CTL_ROW(v, {CTL_TEXT("user", user)}, {CTL_TEXT("address", address)}, {CTL_TEXT("kind", kind)});
}

static enum err print_grants(struct verb *v, const Pb__Setting *setting, void *user)
{
    (void)user;
    for (size_t i = 0; setting != NULL && i < setting->identities->n_grants; i++) {
        print_identity(v, setting->name, setting->identities->grants[i], "grant");
    }
    return OK;
}

static enum err print_user(struct verb *v, const char *address)
{
    const Pb__ResolvedTarget *account;
    Pb__Setting *grants;
    char user[512];
    TRY(verb_account_find(v, address, &account));
    snprintf(user, sizeof(user), "%s", account->name);
    print_identity(v, user, user, "account");
    TRY(verb_aliases_of(v, user, (struct account_id){account->account}, print_identity));
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_IDENTITIES, user, &grants));
    return print_grants(v, grants, NULL);
}

static int identity_list_run(struct verb *v, int argc, char **argv)
{
    const char *user = "";
    enum err e;
    if (argc > 1 || (argc == 1 && !old_address_check("identity list", argv[0], false))) {
        return CTL_USAGE;
    }
    ctl_out_list(v, NULL);
    if (argc == 1) {
        user = argv[0];
        e = print_user(v, user);
    } else {
        e = verb_setting_list(v, PB__SETTING_KIND__SETTING_IDENTITIES, print_grants, NULL);
    }
    if (e != OK) {
        return old_identity_fail("identity list", user, e);
    }
    ctl_out_end(v);
    return 0;
}

VERB(identity_list) = {
    .name = "identity list",
    .old_args = "[USER] [--json]",
    .help = "list the addresses that a user may send as: account, aliases and grants; without USER, all grants",
    .old_run = identity_list_run,
};
