#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/users/properties.h"

static const struct verb_param user_name_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Email address of the user."},
    {"name", VERB_PARAM_OF_TEXT, .help = "New display name of the user. An empty string removes the name."},
    {NULL},
};

static const struct verb_cell user_name_fields[] = {
    {"name", CELL_TEXT, "Display name of the user."},
    {NULL},
};

static enum err user_name_run(struct verb *v)
{
    const Pb__ResolvedTarget *user;
    const char *name;
    const struct verb_texts given = verb_texts(v, "name");
    const struct property_value wanted[PROPERTY_N] = {[PROPERTY_NAME] = {given.n, .texts = given.list}};
    struct property_value has[PROPERTY_N];
    TRY(verb_user_find(v, verb_text(v, "address"), &user));
    if (given.n > 0 || verb_cleared(v, "name")) {
        TRY(verb_properties_read(v, user->name, PROPERTY_BIT(PROPERTY_NAME), has));
        TRY(verb_properties_write(v, user->name, properties_differing(PROPERTY_BIT(PROPERTY_NAME), wanted, has),
                                  wanted));
    }
    TRY(verb_display_name(v, user->name, &name));
    VERB_FIELDS(v, {"name", .text = name});
    return OK;
}

VERB(user_name) = {
    .name = "user name",
    .group = GROUP_USERS,
    .help = "show or set a user's display name; users may change their own",
    .params = user_name_params,
    .fields = user_name_fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_USER,
    .run = user_name_run,
    .route = "PUT /v1/users/{address}/name",
    .role = ROLE_USER,
};
