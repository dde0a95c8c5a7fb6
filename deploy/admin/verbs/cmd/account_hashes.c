#include "deploy/admin/verbs/accounts/walk.h"
#include "deploy/admin/verbs/directory/names.h"

static const struct verb_param account_hashes_params[] = {
    {"domain", PARAM_DOMAIN, PARAM_OPTIONAL_SUBJECT | PARAM_STRICT, "List only the users of this domain."},
    {"weak", PARAM_FLAG, PARAM_OPTION,
     "List only the users whose hash scheme is weak, meaning that the password can be cracked quickly."},
    {NULL},
};

static const struct verb_cell account_hashes_rows[] = {
    {"user", CELL_TEXT, "Address of the user."},
    {"scheme", CELL_TEXT, "Scheme of the password hash, under the name that Dovecot uses for it."},
    {"weak", CELL_BOOL, "Whether the hash scheme is weak, meaning that the password can be cracked quickly.",
     .before = "\tweak="},
    {"disabled", CELL_BOOL, "Whether the user is disabled and cannot log in.", .before = "\tdisabled="},
    {NULL},
};

static enum err hash_row(struct verb *v, const struct verb_user *u, void *user)
{
    (void)user;
    if (u->scheme.weak || (u->scheme.imported && !verb_given(v, "weak"))) {
        VERB_ROW(v, {"user", .text = u->name}, {"scheme", .text = u->scheme.name}, {"weak", .flag = u->scheme.weak},
                 {"disabled", .flag = u->values[PROPERTY_DISABLED].number != 0});
    }
    return OK;
}

static enum err account_hashes_run(struct verb *v)
{
    const char *stored;
    if (!verb_given(v, "domain")) {
        return verb_users_walk(v, "", hash_row, NULL);
    }
    TRY(verb_domain_find(v, verb_text(v, "domain"), &stored));
    return verb_users_walk(v, verb_text(v, "domain"), hash_row, NULL);
}

VERB(account_hashes) = {
    .name = "account hashes",
    .group = GROUP_MOVING_IN,
    .help = "list the users who still have an imported password hash; with --weak, list only hashes that can be "
            "cracked quickly",
    .params = account_hashes_params,
    .rows = account_hashes_rows,
    .forms = FORMS_ALL,
    .missing = VERB_NO_SUCH_DOMAIN,
    .run = account_hashes_run,
    .route = "GET /v1/password-hashes",
    .role = ROLE_PROVIDER,
    .traits = VERB_LONG,
};
