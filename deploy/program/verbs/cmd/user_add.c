#include "deploy/program/verbs/verb.h"
#include "deploy/program/verbs/input.h"

static int user_add_run(struct verb *v, int argc, char **argv)
{
    const char *quota_text = ctl_option(&argc, argv, "--quota");
    uint64_t quota = 0;
    if (argc != 1) {
        return CTL_USAGE;
    }
    if (!old_new_address_check("user add", argv[0], false) ||
        (quota_text != NULL && !old_bytes("user add --quota", quota_text, &quota))) {
        return 1;
    }
    Pb__Credentials cred = PB__CREDENTIALS__INIT;
    if (old_credentials(v, &cred) != OK) {
        return 1;
    }
    enum err e = verb_account_make(v, argv[0], &cred, quota_text != NULL ? &quota : NULL);
    if (e != OK) {
        return old_missing("user add", argv[0], e, VERB_NO_DOMAIN);
    }
    return 0;
}

VERB(user_add) = {
    .name = "user add",
    .args = "ADDRESS [--quota BYTES]",
    .help = "make an account; the password comes from a prompt or stdin; without --quota it gets its domain's default",
    .run = user_add_run,
};
