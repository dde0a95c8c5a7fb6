#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/users/account_make.h"
#include "deploy/admin/verbs/users/credentials.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param user_import_params[] = {
    {"address", PARAM_NEW_ADDRESS, PARAM_SUBJECT, "Email address of the user, which is also the login name."},
    {"scheme", PARAM_TEXT, PARAM_OPTION, "Password scheme to assume if the hash has no prefix that names one.",
     .label = "NAME"},
    {"hash", PARAM_SECRET, 0, "Hash of the user's password.", .label = "Password hash"},
    {NULL},
};

static enum err user_import_run(struct verb *v)
{
    const char *address = verb_text(v, "address");
    Pb__Credentials credentials = PB__CREDENTIALS__INIT;
    struct verb_password hash;
    TRY(verb_hash_take(v, "hash", verb_text(v, "scheme"), &hash));
    TRY(verb_password_make(v, &hash, &credentials));
    return verb_account_make(v, address, &credentials, NULL);
}

VERB(user_import) = {
    .name = "user import",
    .group = GROUP_MOVING_IN,
    .help = "create a user from a password hash on stdin (crypt(3), Argon2, or one of Dovecot's {SCHEME} formats)",
    .params = user_import_params,
    .missing = VERB_NO_DOMAIN,
    .run = user_import_run,
};
