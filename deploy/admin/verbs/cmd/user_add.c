#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/users/account_make.h"
#include "deploy/admin/verbs/users/credentials.h"
#include "deploy/admin/verbs/users/properties.h"
#include "deploy/admin/verbs/verb.h"
#include "deploy/config/config.h"

static enum err quota_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out_bytes)
{
    if (config_bytes_parse(text, out_bytes) != OK) {
        return verb_fail_on(v, ERR_INVAL, p->name, "--quota", CODED("value.invalid value reason", "'%s': %p"), text,
                            NESTED(VERB_BAD_SIZE));
    }
    return OK;
}

static const struct verb_param user_add_params[] = {
    {"address", PARAM_NEW_ADDRESS, PARAM_SUBJECT, "Email address of the user, which is also the login name."},
    {"quota", PARAM_BYTES, PARAM_OPTION, "Storage quota of the user. If omitted, the domain's default quota applies.",
     .label = "BYTES", .check = quota_check},
    {"name", VERB_PARAM_OF_TEXT, .help = "Display name of the user, such as Ann Smith."},
    VERB_PASSWORD_PARAM,
    {NULL},
};

static enum err user_add_run(struct verb *v)
{
    const uint64_t quota = verb_number(v, "quota");
    Pb__Credentials cred = PB__CREDENTIALS__INIT;
    const struct verb_texts name = verb_texts(v, "name");
    const struct property_value values[PROPERTY_N] = {[PROPERTY_NAME] = {name.n, .texts = name.list}};
    char *stored;
    TRY(verb_properties_require(v, properties_present(values)));
    TRY(verb_credentials(v, &cred));
    TRY(verb_account_make(v, verb_text(v, "address"), &cred, verb_given(v, "quota") ? &quota : NULL));
    if (name.n == 0) {
        return OK;
    }
    TRY(verb_name(v, verb_text(v, "address"), &stored));
    return verb_properties_write(v, stored, PROPERTY_BIT(PROPERTY_NAME), values);
}

VERB(user_add) = {
    .name = "user add",
    .group = GROUP_USERS,
    .help = "create a user; the password is read from a prompt or stdin; without --quota, the domain's default quota "
            "applies",
    .params = user_add_params,
    .missing = VERB_NO_DOMAIN,
    .run = user_add_run,
};
