#include "deploy/admin/verbs/logins/app_passwords.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param password_remove_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Address of the user."},
    {"name", PARAM_WORD, PARAM_ARG | PARAM_UNSCOPED,
     "Name of the application password to remove, as listed by `password list`."},
    {NULL},
};

static enum err password_remove_run(struct verb *v)
{
    const Pb__ResolvedTarget *user;
    const Pb__Credentials *c;
    Pb__OpAppPasswordSet op = PB__OP_APP_PASSWORD_SET__INIT;
    TRY(verb_app_passwords_read(v, verb_text(v, "address"), &user, &c));
    for (size_t i = 0; i < c->n_app_passwords; i++) {
        if (strcmp(c->app_passwords[i]->name, verb_text(v, "name")) == 0) {
            op.password = c->app_passwords[i];
            op.remove = true;
            return verb_app_password_set(v, user, &op);
        }
    }
    return ERR_NOTFOUND;
}

VERB(password_remove) = {
    .name = "password remove",
    .group = GROUP_USERS,
    .help = "remove an application password, and end its sessions",
    .params = password_remove_params,
    .missing = PHRASE("no_app_password",
                      "the user has no such application password (see `pillarbox ctl password list`)"),
    .run = password_remove_run,
    .route = "DELETE /v1/users/{address}/app-passwords/{name}",
    .role = ROLE_USER,
};
