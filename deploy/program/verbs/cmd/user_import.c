#include <stdio.h>

#include "frontend/auth/auth.h"
#include "frontend/auth/credentials_hash.h"
#include "deploy/program/verbs/verb.h"
#include "deploy/program/verbs/input.h"

/* False: the reason was printed. */
static bool hash_read(struct verb *v, const char *address, const char *scheme, Pb__Credentials *out)
{
    struct slice text;
    if (old_password(v, "Password hash", &text) != OK) {
        return false;
    }
    text = slice_sub(text, (size_t)(slice_trim(text).p - text.p), text.n);
    enum err e = credentials_import(text, scheme, &v->arena, out);
    if (e == ERR_NOMEM) {
        old_fail("user import", address, e);
    } else if (e != OK) {
        fprintf(stderr, "pillarbox ctl: user import %s: the hash %s%s\n", address, hash_problem(e),
                e == ERR_NOTFOUND ? ": write {SCHEME} before it, or give --scheme" : "");
    }
    return e == OK;
}

static int user_import_run(struct verb *v, int argc, char **argv)
{
    const char *scheme = ctl_option(&argc, argv, "--scheme");
    if (argc != 1) {
        return CTL_USAGE;
    }
    if (!old_new_address_check("user import", argv[0], false)) {
        return 1;
    }
    Pb__Credentials cred = PB__CREDENTIALS__INIT;
    if (!hash_read(v, argv[0], scheme, &cred)) {
        return 1;
    }
    enum err e = verb_account_make(v, argv[0], &cred, NULL);
    if (e != OK) {
        return old_missing("user import", argv[0], e, VERB_NO_DOMAIN);
    }
    return 0;
}

VERB(user_import) = {
    .name = "user import",
    .old_args = "ADDRESS [--scheme NAME]",
    .help = "make an account from a password hash on stdin (crypt(3), Argon2, Dovecot's {SCHEME}s)",
    .old_run = user_import_run,
};
