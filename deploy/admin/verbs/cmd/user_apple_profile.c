#include "deploy/admin/verbs/directory/brand.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/domains/public.h"
#include "deploy/admin/verbs/users/properties.h"
#include "proto/base/scope.h"

static const struct verb_param user_apple_profile_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Email address of the user."},
    {NULL},
};

static enum err user_apple_profile_run(struct verb *v)
{
    const Pb__ResolvedTarget *user;
    const Pb__Brand *brand;
    const char *person;
    struct autoconfig_settings settings;
    SCOPED_BUF(profile, AUTOCONFIG_DOCUMENT_BYTES_MAX);
    TRY(verb_user_find(v, verb_text(v, "address"), &user));
    TRY(verb_public_settings(v, &settings));
    if (!autoconfig_is_complete(&settings)) {
        verb_code(v, "no_mail_ports");
        return verb_fail(
            v, ERR_NOTFOUND, NULL,
            CODED("apple_profile.no_ports",
                  "cannot create a profile for Apple devices: the server has no public ports for reading mail, "
                  "or none for sending mail"));
    }
    TRY(verb_brand_of_domain(v, user->name, &brand));
    settings.provider = brand->name;
    TRY(verb_display_name(v, user->name, &person));
    TRY(autoconfig_apple(&settings, user->name, person, &profile));
    return verb_write(v, buf_slice(&profile));
}

VERB(user_apple_profile) = {
    .name = "user apple-profile",
    .group = GROUP_USERS,
    .help = "print a configuration profile that sets up a user's account on an iPhone, iPad or Mac; it does not "
            "contain the password",
    .summary = "get a configuration profile that sets up a user's account on an iPhone, iPad or Mac; it does not "
               "contain the password",
    .params = user_apple_profile_params,
    .missing = VERB_NO_USER,
    .run = user_apple_profile_run,
    .route = "GET /v1/users/{address}/apple.mobileconfig",
    .role = ROLE_USER,
    .media_type = AUTOCONFIG_APPLE_TYPE,
};
