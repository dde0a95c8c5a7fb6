#include "deploy/admin/verbs/logins/app_passwords.h"
#include "deploy/admin/verbs/logins/options.h"
#include "proto/base/clock.h"

static const struct verb_param password_list_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Address of the user."},
    {NULL},
};

static const struct verb_cell password_list_rows[] = {
    {"name", CELL_TEXT, "Name of the application password, which identifies the device or program that uses it."},
    {"protocols", CELL_TEXTS, "Protocols for which the application password is valid.",
     .before = "\tprotocols=", .between = ","},
    {"created", CELL_TIME, "Time at which the application password was created.", .before = "\tcreated="},
    {"expires", CELL_TIME, "Time at which the application password expires. Null if it never expires.",
     .before = "\texpires="},
    {"expired", CELL_BOOL, "Whether the application password has expired.", .before = "\texpired="},
    {NULL},
};

static enum err password_list_run(struct verb *v)
{
    const Pb__ResolvedTarget *user;
    const Pb__Credentials *c;
    TRY(verb_app_passwords_read(v, verb_text(v, "address"), &user, &c));
    for (size_t i = 0; i < c->n_app_passwords; i++) {
        const Pb__AppPassword *p = c->app_passwords[i];
        char *room[VERB_PROTOCOLS_MAX];
        const struct verb_texts protocols = verb_protocol_names(p->protocols, room);
        VERB_ROW(v, {"name", .text = p->name}, {"protocols", .texts = protocols.list, .n = protocols.n},
                 {"created", .seconds = p->created_s}, {"expires", .seconds = p->expires_s, .none = p->expires_s == 0},
                 {"expired", .flag = p->expires_s != 0 && p->expires_s <= clock_wall_s(clock_system())});
    }
    return OK;
}

VERB(password_list) = {
    .name = "password list",
    .group = GROUP_USERS,
    .help = "list a user's application passwords",
    .params = password_list_params,
    .rows = password_list_rows,
    .forms = FORMS_ALL,
    .run = password_list_run,
    .route = "GET /v1/users/{address}/app-passwords",
    .role = ROLE_USER,
};
