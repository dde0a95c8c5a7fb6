#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/logins/login_names.h"
#include "deploy/admin/verbs/users/properties.h"
#include "proto/mail/login.h"
#include "proto/message/mail_address.h"

#define LOGIN_NAMES PROPERTY_BIT(PROPERTY_LOGIN_NAMES)

static enum err login_name_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    (void)out;
    if (!login_name_valid(slice_str(text))) {
        return verb_refuse(v, p->name,
                           CODED("login.invalid_value name", "'%s' is not a valid login name: " LOGIN_NAME_RULE),
                           verb_safe(&v->arena, text));
    }
    return OK;
}

static const struct verb_param user_login_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Email address of the user."},
    {"name", PARAM_WORD, PARAM_POSITION | PARAM_REPEATED | PARAM_NULLABLE,
     "Additional login names for the user. They replace the current ones.", .check = login_name_check,
     .member = "login_names"},
    {"off", PARAM_FLAG, PARAM_OPTION, "Remove all of the user's additional login names.", .excludes = "name"},
    {NULL},
};

static const struct verb_cell user_login_fields[] = {
    {"user", CELL_TEXT, "Email address of the user."},
    {"login_names", CELL_TEXTS, "Additional names that the user can log in with."},
    {NULL},
};

/* A login looks for the address first, so a name that is another user's address would never count. */
static enum err login_name_unused(struct verb *v, const Pb__ResolvedTarget *user, const char *name)
{
    const Pb__ResolvedTarget *owner;
    enum err e = verb_login_user_find(v, name, &owner);
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    TRY(e);
    if (owner->account != user->account) {
        return verb_fail(v, ERR_EXISTS, "name",
                         CODED("login.owned name address", "the login name %s belongs to the user %s"), name,
                         verb_safe(&v->arena, owner->name));
    }
    return OK;
}

static const char *name_at_source(const Pb__ResolvedTarget *user, struct verb_texts names)
{
    if (names.n == 0) {
        return user->name;
    }
    return names.list[0];
}

static enum err source_name_warn(struct verb *v, const Pb__ResolvedTarget *user, struct verb_texts before,
                                 struct verb_texts after)
{
    const Pb__ReadAccountResult *r;
    const char *name = name_at_source(user, after);
    if (strcmp(name_at_source(user, before), name) == 0) {
        return OK;
    }
    TRY(verb_account_read(v, (struct shard_id){user->shard}, (struct account_id){user->account}, &r));
    if (r->remote != NULL && r->remote->remote) {
        verb_warn(
            v,
            CODED("login.remote_changed name source",
                  "the user's login name has changed while the account is still served by the old server. The cluster "
                  "uses that name to log in there, so the user's sessions now open the mailbox of %s at the source %s "
                  "(the old server)"),
            verb_safe(&v->arena, name), r->remote->source);
    }
    return OK;
}

static enum err login_names_check(struct verb *v, const Pb__ResolvedTarget *user, struct verb_texts names)
{
    if (names.n > LOGIN_NAMES_MAX) {
        return verb_refuse(v, "name", CODED("login.limit most", "a user can have at most %d login names"),
                           LOGIN_NAMES_MAX);
    }
    TRY(verb_require(v, FEATURE_LOGIN_NAMES));
    for (size_t i = 0; i < names.n; i++) {
        TRY(login_name_unused(v, user, names.list[i]));
    }
    return OK;
}

static enum err user_login_run(struct verb *v)
{
    const Pb__ResolvedTarget *user;
    const struct verb_texts given = verb_texts(v, "name");
    const struct property_value wanted[PROPERTY_N] = {[PROPERTY_LOGIN_NAMES] = {given.n, .texts = given.list}};
    struct property_value has[PROPERTY_N];
    TRY(verb_user_find(v, verb_text(v, "address"), &user));
    TRY(verb_properties_read(v, user->name, LOGIN_NAMES, has));
    struct verb_texts names = {has[PROPERTY_LOGIN_NAMES].texts, has[PROPERTY_LOGIN_NAMES].n};
    if ((given.n > 0 || verb_given(v, "off") || verb_cleared(v, "name")) &&
        properties_differing(LOGIN_NAMES, has, wanted) != 0) {
        TRY(login_names_check(v, user, given));
        TRY(verb_properties_write(v, user->name, LOGIN_NAMES, wanted));
        TRY(source_name_warn(v, user, names, given));
        names = given;
    }
    VERB_FIELDS(v, {"user", .text = user->name}, {"login_names", .texts = names.list, .n = names.n});
    return OK;
}

VERB(user_login) = {
    .name = "user login",
    .group = GROUP_USERS,
    .help = "show or set additional names that a user can log in with; these names do not receive mail",
    .params = user_login_params,
    .fields = user_login_fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_USER,
    .errors = {{ERR_EXISTS,
                PHRASE("login.taken", "another user has one of these names as an address or a login name")}},
    .run = user_login_run,
    .route = "PUT /v1/users/{address}/login-names",
    .role = ROLE_PROVIDER,
};
