#include "deploy/program/verbs/users/account.h"
#include "deploy/program/verbs/verb.h"
#include "frontend/auth/auth.h"
#include "frontend/auth/credentials_hash.h"

static const struct verb_param params[] = {
    {"address", PARAM_NEW_ADDRESS, PARAM_SUBJECT, "the user's address and login"},
    {"scheme", PARAM_TEXT, PARAM_OPTION, "of a hash that names none", .label = "NAME"},
    {"hash", PARAM_SECRET, 0, "of the user's password", .label = "Password hash"},
    {NULL},
};

static enum err user_import_run(struct verb *v)
{
    const char *address = verb_text(v, "address");
    Pb__Credentials credentials = PB__CREDENTIALS__INIT;
    struct slice text;
    TRY(verb_secret(v, "hash", &text));
    text = slice_sub(text, (size_t)(slice_trim(text).p - text.p), text.n);
    enum err e = credentials_import(text, verb_text(v, "scheme"), &v->arena, &credentials);
    if (e != OK && e != ERR_NOMEM) {
        return verb_fail_on(v, ERR_INVAL, "hash", address, "the hash %s%s", hash_problem(e),
                            e == ERR_NOTFOUND ? ": write {SCHEME} before it, or give --scheme" : "");
    }
    TRY(e);
    return verb_account_make(v, address, &credentials, NULL);
}

VERB(user_import) = {
    .name = "user import",
    .help = "make an account from a password hash on stdin (crypt(3), Argon2, Dovecot's {SCHEME}s)",
    .params = params,
    .missing = VERB_NO_DOMAIN,
    .run = user_import_run,
};
