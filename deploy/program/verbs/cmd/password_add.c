#include "deploy/program/config.h"
#include "deploy/program/local_time.h"
#include "deploy/program/verbs/logins/app_passwords.h"
#include "deploy/program/verbs/logins/options.h"
#include "frontend/auth/credentials_app.h"
#include "proto/base/clock.h"
#include "proto/base/scope.h"

#define WHY_BYTES_MAX 1024
#define AGE_MS_MAX (UINT64_C(100) * 365 * 24 * 3600 * 1000)

/* The number is in Unix seconds. */
static enum err expires_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    const uint64_t now_ms = clock_wall_ms(clock_system());
    uint64_t ms = 0;
    SCOPED_BUF(why, WHY_BYTES_MAX);
    if (config_ms_parse(text, &ms) == OK && ms <= AGE_MS_MAX) {
        ms += now_ms;
    } else if (local_time_parse(text, now_ms, &ms, &why) != OK) {
        ms = 0;
    }
    if (ms <= now_ms) {
        return verb_refuse(v, p->name, "--expires: expected an age such as 90d, or a time to come such as 2040-06-30");
    }
    *out = (ms + 999) / 1000;
    return OK;
}

static const struct verb_param params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "the user"},
    {"name", PARAM_WORD, PARAM_ARG, "of the device or program that gets it", .check = verb_label_check},
    {"protocols", PARAM_WORD, PARAM_OPTION, "where it counts", .label = "LIST",
     .otherwise = "imap,pop3,managesieve,submission", .check = verb_protocols_check},
    {"expires", PARAM_WORD, PARAM_OPTION, "when it ends, with its sessions", .label = "TIME|AGE",
     .check = expires_check},
    {NULL},
};

static const struct verb_cell fields[] = {
    {"password", CELL_TEXT, "it is not shown again"},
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
    TRY(verb_app_passwords_read(v, verb_text(v, "address"), &user, &had));
    app_password_make(rng_system(), password);
    app_password_digest(slice_str(password), digest);
    made.name = (char *)(uintptr_t)verb_text(v, "name");
    made.digest = (ProtobufCBinaryData){sizeof(digest), digest};
    made.protocols = verb_protocols(v);
    made.expires_s = (int64_t)verb_number(v, "expires");
    op.password = &made;
    TRY(verb_app_password_set(v, user, &op));
    VERB_FIELDS(v, {"password", .text = password});
    verb_say(v, "%s", password);
    return OK;
}

VERB(password_add) = {
    .name = "password add",
    .help = "make an application password for a user, and print it once",
    .params = params,
    .fields = fields,
    .missing = VERB_NO_USER,
    .errors = {{ERR_EXISTS, "the user has an application password of this name"},
               {ERR_LIMIT, "the user has 20 application passwords; remove one first"}},
    .run = password_add_run,
};
