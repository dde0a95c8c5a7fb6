#include "deploy/program/ctl/ctl.h"
#include "deploy/program/ctl/ctl_input.h"

static int user_add_run(struct ctl *c, int argc, char **argv)
{
    const char *quota_text = ctl_option(&argc, argv, "--quota");
    uint64_t quota = 0;
    if (argc != 1) {
        return CTL_USAGE;
    }
    if (!ctl_new_address_check("user add", argv[0], false) ||
        (quota_text != NULL && !ctl_bytes("user add --quota", quota_text, &quota))) {
        return 1;
    }
    Pb__Credentials cred = PB__CREDENTIALS__INIT;
    if (ctl_credentials(c, &cred) != OK) {
        return 1;
    }
    enum err e = ctl_account_make(c, argv[0], &cred, quota_text != NULL ? &quota : NULL);
    if (e != OK) {
        return ctl_missing("user add", argv[0], e, CTL_NO_DOMAIN);
    }
    return 0;
}

CTL_CMD(user_add) = {
    .name = "user add",
    .args = "ADDRESS [--quota BYTES]",
    .help = "make an account; the password comes from a prompt or stdin; without --quota it gets its domain's default",
    .run = user_add_run,
};
