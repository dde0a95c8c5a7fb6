#include <stdio.h>

#include "frontend/auth/auth.h"
#include "frontend/auth/credentials_hash.h"
#include "deploy/program/ctl/ctl.h"
#include "deploy/program/ctl/ctl_input.h"

/* False: the reason was printed. */
static bool hash_read(struct ctl *c, const char *address, const char *scheme, Pb__Credentials *out)
{
    struct slice text;
    if (ctl_password(c, "Password hash", &text) != OK) {
        return false;
    }
    text = slice_sub(text, (size_t)(slice_trim(text).p - text.p), text.n);
    enum err e = credentials_import(text, scheme, &c->arena, out);
    if (e == ERR_NOMEM) {
        ctl_fail("user import", address, e);
    } else if (e != OK) {
        fprintf(stderr, "pillarbox ctl: user import %s: the hash %s%s\n", address, hash_problem(e),
                e == ERR_NOTFOUND ? ": write {SCHEME} before it, or give --scheme" : "");
    }
    return e == OK;
}

static int user_import_run(struct ctl *c, int argc, char **argv)
{
    const char *scheme = ctl_option(&argc, argv, "--scheme");
    if (argc != 1) {
        return CTL_USAGE;
    }
    if (!ctl_new_address_check("user import", argv[0], false)) {
        return 1;
    }
    Pb__Credentials cred = PB__CREDENTIALS__INIT;
    if (!hash_read(c, argv[0], scheme, &cred)) {
        return 1;
    }
    enum err e = ctl_account_make(c, argv[0], &cred, NULL);
    if (e != OK) {
        return ctl_missing("user import", argv[0], e, CTL_NO_DOMAIN);
    }
    return 0;
}

CTL_CMD(user_import) = {
    .name = "user import",
    .args = "ADDRESS [--scheme NAME]",
    .help = "make an account from a password hash on stdin (crypt(3), Argon2, Dovecot's {SCHEME}s)",
    .run = user_import_run,
};
