#include <stdio.h>

#include "deploy/program/ctl/ctl_aliases_of.h"
#include "deploy/program/ctl/ctl_identity.h"
#include "deploy/program/ctl/ctl_input.h"
#include "deploy/program/ctl/ctl_names.h"
#include "deploy/program/ctl/ctl_out.h"

static void print_identity(struct ctl *c, const char *user, const char *address, const char *kind)
{
    CTL_ROW(c, {CTL_TEXT("user", user)}, {CTL_TEXT("address", address)}, {CTL_TEXT("kind", kind)});
}

static enum err print_grants(struct ctl *c, const Pb__Setting *setting, void *user)
{
    (void)user;
    for (size_t i = 0; setting != NULL && i < setting->identities->n_grants; i++) {
        print_identity(c, setting->name, setting->identities->grants[i], "grant");
    }
    return OK;
}

static enum err print_user(struct ctl *c, const char *address)
{
    const Pb__ResolvedTarget *account;
    Pb__Setting *grants;
    char user[512];
    TRY(ctl_account_find(c, address, &account));
    snprintf(user, sizeof(user), "%s", account->name);
    print_identity(c, user, user, "account");
    TRY(ctl_aliases_of(c, user, (struct account_id){account->account}, print_identity));
    TRY(ctl_setting_get(c, PB__SETTING_KIND__SETTING_IDENTITIES, user, &grants));
    return print_grants(c, grants, NULL);
}

static int identity_list_run(struct ctl *c, int argc, char **argv)
{
    const char *user = "";
    enum err e;
    if (argc > 1 || (argc == 1 && !ctl_address_check("identity list", argv[0], false))) {
        return CTL_USAGE;
    }
    ctl_out_list(c, NULL);
    if (argc == 1) {
        user = argv[0];
        e = print_user(c, user);
    } else {
        e = ctl_setting_list(c, PB__SETTING_KIND__SETTING_IDENTITIES, print_grants, NULL);
    }
    if (e != OK) {
        return ctl_identity_fail("identity list", user, e);
    }
    ctl_out_end(c);
    return 0;
}

CTL_CMD(identity_list) = {
    .name = "identity list",
    .args = "[USER] [--json]",
    .help = "list the addresses that a user may send as: account, aliases and grants; without USER, all grants",
    .run = identity_list_run,
};
