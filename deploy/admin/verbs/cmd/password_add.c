#include "deploy/admin/verbs/logins/app_passwords.h"
#include "deploy/admin/verbs/logins/options.h"
#include "deploy/admin/verbs/tokens/bearer.h"
#include "frontend/auth/credentials_app.h"

static const struct verb_param password_add_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Address of the user."},
    {"name", PARAM_WORD, PARAM_ARG | PARAM_UNSCOPED,
     "Name for the application password, such as that of the device or program that will use it.",
     .check = verb_label_check},
    {"protocols", PARAM_WORD, PARAM_OPTION | PARAM_UNSCOPED,
     "Comma-separated list of the protocols for which the application password is valid.", .label = "LIST",
     .otherwise = "imap,pop3,managesieve,submission", .check = verb_protocols_check},
    {"expires", PARAM_TIME, PARAM_OPTION, "Time at which the application password expires and its sessions end.",
     .label = "TIME|AGE", .check = verb_expires_check},
    {NULL},
};

static const struct verb_cell password_add_fields[] = {
    {"password", CELL_TEXT, "Generated application password. It cannot be retrieved again later."},
    {NULL},
};

static enum err password_add_run(struct verb *v)
{
    const Pb__ResolvedTarget *user;
    const Pb__Credentials *had;
    char password[APP_PASSWORD_BYTES + 1];
    uint8_t digest[APP_PASSWORD_DIGEST_BYTES];
    Pb__AppPassword made = PB__APP_PASSWORD__INIT;
    Pb__OpAppPasswordSet op = PB__OP_APP_PASSWORD_SET__INIT;
    TRY(verb_administrator_guard(v, "address", verb_text(v, "address")));
    TRY(verb_app_passwords_read(v, verb_text(v, "address"), &user, &had));
    app_password_make(rng_system(), password);
    app_password_digest(slice_str(password), digest);
    made.name = (char *)(uintptr_t)verb_text(v, "name");
    made.digest = (ProtobufCBinaryData){sizeof(digest), digest};
    made.protocols = verb_protocols(v);
    made.expires_s = (int64_t)verb_number(v, "expires");
    op.password = &made;
    TRY(verb_app_password_set(v, user, &op));
    verb_created(v);
    VERB_FIELDS(v, {"password", .text = password});
    verb_say(v, "%s", password);
    return OK;
}

VERB(password_add) = {
    .name = "password add",
    .group = GROUP_USERS,
    .help = "create an application password for a user, and print it; it cannot be retrieved later",
    .summary = "create an application password for a user; the password is returned only in this response",
    .params = password_add_params,
    .fields = password_add_fields,
    .missing = VERB_NO_USER,
    .errors = {{ERR_EXISTS, PHRASE("password.app_exists", "the user has an application password of this name")},
               {ERR_LIMIT, PHRASE("password.app_limit", "the user has 20 application passwords; remove one first")}},
    .run = password_add_run,
    .route = "POST /v1/users/{address}/app-passwords",
    .role = ROLE_USER,
};
