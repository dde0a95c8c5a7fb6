#include "deploy/admin/verbs/accounts/share.h"

static const struct verb_param share_list_params[] = {
    {"user", PARAM_USER, PARAM_SUBJECT, "Email address of the user whose granted and received rights are listed.",
     .member = "address"},
    {NULL},
};

static enum err share_list_run(struct verb *v)
{
    struct account_ref user;
    struct account_ref *owners;
    size_t n;
    TRY(verb_share_user(v, verb_text(v, "user"), &user));
    TRY(shares_owners(v->backend, &user, true, &v->arena, &owners, &n));
    TRY(verb_share_rows(v, user, NULL));
    for (size_t i = 0; i < n; i++) {
        enum err e = verb_share_rows(v, owners[i], user.name);
        if (e != ERR_NOTFOUND) { /* it is being removed */
            TRY(verb_report(v, e, owners[i].name));
        }
    }
    return OK;
}

VERB(share_list) = {
    .name = "share list",
    .group = GROUP_USERS,
    .help = "list the folder rights that a user has granted, and then the rights that others have granted to the user "
            "or to `anyone`",
    .params = share_list_params,
    .rows = verb_share_cells,
    .forms = FORMS_ALL,
    .missing = VERB_NO_USER,
    .run = share_list_run,
    .route = "GET /v1/users/{address}/shares",
    .role = ROLE_USER,
};
