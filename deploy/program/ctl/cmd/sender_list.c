#include "deploy/program/ctl/ctl_identity.h"
#include "deploy/program/ctl/ctl_input.h"
#include "deploy/program/ctl/ctl_names.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/ctl/ctl_setting.h"

static void print_entries(struct ctl *c, const char *user, char *const *entries, size_t n, const char *list)
{
    for (size_t i = 0; i < n; i++) {
        CTL_ROW(c, {CTL_TEXT("user", user)}, {CTL_TEXT("sender", entries[i])}, {CTL_TEXT("list", list)});
    }
}

static enum err print_lists(struct ctl *c, const Pb__Setting *setting, void *user)
{
    (void)user;
    if (setting != NULL) {
        print_entries(c, setting->name, setting->senders->blocked, setting->senders->n_blocked, "blocked");
        print_entries(c, setting->name, setting->senders->allowed, setting->senders->n_allowed, "allowed");
    }
    return OK;
}

static enum err print_user(struct ctl *c, const char *address)
{
    const Pb__ResolvedTarget *account;
    Pb__Setting *setting;
    if (address[0] == '\0') {
        return ctl_setting_list(c, PB__SETTING_KIND__SETTING_SENDERS, print_lists, NULL);
    }
    TRY(ctl_account_find(c, address, &account));
    TRY(ctl_setting_get(c, PB__SETTING_KIND__SETTING_SENDERS, account->name, &setting));
    return print_lists(c, setting, NULL);
}

static int sender_list_run(struct ctl *c, int argc, char **argv)
{
    if (argc > 1 || (argc == 1 && !ctl_address_check("sender list", argv[0], false))) {
        return CTL_USAGE;
    }
    const char *user = argc == 1 ? argv[0] : "";
    ctl_out_list(c, NULL);
    enum err e = print_user(c, user);
    if (e != OK) {
        return ctl_identity_fail("sender list", user, e);
    }
    ctl_out_end(c);
    return 0;
}

CTL_CMD(sender_list) = {
    .name = "sender list",
    .args = "[USER] [--json]",
    .help = "list the senders that a user, or each user, has blocked and allowed",
    .run = sender_list_run,
};
