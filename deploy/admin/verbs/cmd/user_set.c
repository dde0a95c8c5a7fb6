#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/accounts/usage.h"
#include "deploy/admin/verbs/context/resource.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/recovery/invitation.h"
#include "deploy/admin/verbs/recovery/recovery.h"
#include "deploy/admin/verbs/tokens/bearer.h"
#include "deploy/admin/verbs/tokens/created.h"
#include "deploy/admin/verbs/users/account_make.h"
#include "deploy/admin/verbs/users/change.h"
#include "deploy/admin/verbs/users/readers.h"
#include "deploy/admin/verbs/users/credentials.h"
#include "deploy/admin/verbs/users/properties.h"
#include "proto/message/mail_address.h"

static const struct verb_param user_set_params[] = {
    {"address", PARAM_ADDRESS, PARAM_SUBJECT, "Email address of the user, which is also the login name."},
    {"password", PARAM_SECRET, PARAM_OPTION,
     "Password of the user. If neither a password nor a hash is given, the current password is kept.",
     .label = "Password", .excludes = "password_hash"},
    {"password_hash", PARAM_SECRET, PARAM_OPTION,
     "Hash of the user's password: crypt(3), Argon2, or one of Dovecot's {SCHEME} formats.", .label = "Password hash"},
    {"quota", PARAM_BYTES, PARAM_OPTION | PARAM_STRICT,
     "Maximum total size of the user's mail. 0 means unlimited. If omitted, an existing user keeps the current quota, "
     "and a new user (or a PUT request) gets the domain's default quota.",
     .label = "BYTES", .member = "quota_bytes"},
    {"quota_messages", PARAM_NUMBER, PARAM_OPTION,
     "Maximum number of messages that the user may store. 0 means unlimited.", .label = "N"},
    VERB_PROPERTY_PARAMS /* `disabled` and the other ordinary properties */
    {NULL},
};

static const struct verb_cell user_set_fields[] = {
    {"user", CELL_TEXT, "Email address of the user, in the form in which it is stored."},
    {"quota_bytes", CELL_BYTES, "Maximum total size of the user's mail. 0 means unlimited.", .title = "quota"},
    {"quota_messages", CELL_NUMBER, "Maximum number of messages that the user may store. 0 means unlimited.",
     .title = "message quota"},
    VERB_PROPERTY_CELLS /* `disabled` and the other ordinary properties */
    {NULL},
};

/* What the request says besides the quota. */
struct wanted {
    struct verb_password password;
    unsigned given; /* the set of ordinary properties */
    struct property_value values[PROPERTY_N];
};

static enum err wanted_password_take(struct verb *v, struct verb_password *io)
{
    if (verb_given(v, "password")) {
        return verb_password_take(v, "password", io);
    }
    if (verb_given(v, "password_hash")) {
        return verb_hash_take(v, "password_hash", NULL, io);
    }
    return OK;
}

/* has: NULL for a new user. */
static enum err wanted_quota_find(struct verb *v, const char *name, const Pb__ReadAccountResult *has,
                                  struct verb_quota *out)
{
    if (has == NULL || verb_write_mode(v) == WRITE_REPLACE) {
        TRY(verb_quota_default(v, mail_address_domain(name), out));
    } else {
        *out = (struct verb_quota){has->quota_bytes, has->quota_messages};
    }
    if (verb_given(v, "quota")) {
        out->bytes = verb_number(v, "quota");
    }
    if (verb_given(v, "quota_messages")) {
        out->messages = verb_number(v, "quota_messages");
    }
    return OK;
}

static enum err new_user_make(struct verb *v, const char *address, const struct wanted *w)
{
    static const struct verb_param new_address = {"address", PARAM_NEW_ADDRESS};
    Pb__Credentials made = PB__CREDENTIALS__INIT;
    struct verb_quota quota;
    uint64_t unused = 0;
    char *name;
    TRY(verb_precondition(v, false, 0));
    TRY(verb_type_check(v, &new_address, address, &unused));
    TRY(verb_name(v, address, &name));
    TRY(wanted_quota_find(v, name, NULL, &quota));
    const unsigned changes = properties_present(w->values);
    TRY(verb_properties_require(v, changes));
    if (w->password.text.n > 0) {
        TRY(verb_password_make(v, &w->password, &made));
    }
    made.disabled = w->values[PROPERTY_DISABLED].number != 0;
    enum err e = verb_account_create(v, name, &made, quota);
    if (e == ERR_NOTFOUND) {
        return verb_missing(v, e, address, VERB_NO_DOMAIN);
    }
    TRY(e);
    return verb_properties_write(v, name, changes, w->values);
}

static void access_end_warn(struct verb *v, const char *user, bool new_password, bool disables)
{
    if (new_password || disables) {
        verb_invitations_end_warn(v, user);
    }
    if (disables) {
        verb_unread_teams_warn(v, user);
        verb_tokens_user_end_warn(v, user);
    }
}

/* The guard comes before the password is compared, or the answer would tell whether a guess is right. The quota is
 * written first, since only it can be refused. */
static enum err user_change(struct verb *v, const struct verb_user_row *user, const struct wanted *w)
{
    const struct verb_password *password = &w->password;
    Pb__Credentials made = PB__CREDENTIALS__INIT;
    struct verb_quota quota;
    struct property_value has[PROPERTY_N];
    uint64_t version;
    bool same_password = true;
    TRY(verb_user_properties(v, user->name, user->row, has, &version));
    TRY(verb_precondition(v, true, version));
    const unsigned changes = properties_differing(w->given, w->values, has);
    const bool switches = (changes & PROPERTY_BIT(PROPERTY_DISABLED)) != 0;
    TRY(verb_properties_require(v, changes));
    if (switches || password->text.n > 0) {
        TRY(verb_administrator_guard(v, "address", user->name));
    }
    if (password->text.n > 0) {
        TRY(verb_password_is_set(password, user->row->credentials, &same_password));
    }
    if (!same_password) {
        TRY(verb_password_make(v, password, &made));
    }
    TRY(wanted_quota_find(v, user->name, user->row, &quota));
    if (verb_sets(v, "quota") || verb_sets(v, "quota_messages")) {
        TRY(verb_user_quota_set(v, user, quota));
    }
    access_end_warn(v, user->name, !same_password, switches && !user->row->disabled);
    if (!same_password) {
        TRY(verb_user_credentials_set(v, user, &made));
        TRY(verb_recovery_warn(v, user->name));
    }
    if (!same_password && user->row->credentials->n_app_passwords > 0) {
        verb_warn(v, CODED("password.app_stay", "the user's application passwords still work"));
    }
    if (switches) {
        TRY(verb_user_disabled_set(v, user, w->values[PROPERTY_DISABLED].number != 0));
    }
    return verb_properties_write(v, user->name, changes, w->values);
}

/* Of two runs that make the same user, the second one changes it. */
static enum err user_write(struct verb *v, const char *address, const struct wanted *w)
{
    struct verb_user_row user;
    enum err e = verb_user_row_find(v, address, &user);
    if (e == ERR_NOTFOUND) {
        e = new_user_make(v, address, w);
        if (e == OK) {
            verb_created(v);
            verb_advise(v, "created the user %s, who did not exist", verb_safe(&v->arena, address));
        }
        if (e != ERR_EXISTS) {
            return e;
        }
        e = verb_user_row_find(v, address, &user);
    }
    if (e == ERR_NOTFOUND) {
        verb_code(v, "address_taken");
        return verb_fail_on(
            v, ERR_EXISTS, "address", address,
            CODED("user.is_alias", "the address is an alias, or belongs to a user who is being removed"));
    }
    TRY(e);
    return user_change(v, &user, w);
}

static enum err user_set_run(struct verb *v)
{
    const char *address = verb_text(v, "address");
    struct wanted w = {.password.is_hash = false};
    struct verb_user_row user;
    struct property_value has[PROPERTY_N];
    uint64_t version;
    w.given = verb_properties_take(v, w.values);
    TRY(wanted_password_take(v, &w.password));
    TRY(user_write(v, address, &w));
    TRY(verb_user_row_find(v, address, &user));
    TRY(verb_user_properties(v, user.name, user.row, has, &version));
    verb_version(v, version);
    VERB_FIELDS(
        v, {"user", .text = user.name},
        {"quota_bytes", .number = user.row->quota_bytes, .shown = verb_quota_shown(v, user.row->quota_bytes)},
        {"quota_messages", .number = user.row->quota_messages, .shown = verb_quota_shown(v, user.row->quota_messages)});
    verb_properties_give(v, PROPERTIES_ORDINARY, has);
    return OK;
}

VERB(user_set) = {
    .name = "user set",
    .group = GROUP_USERS,
    .help =
        "create a user, or change an existing one; setting the same password or hash again does not close any session",
    .params = user_set_params,
    .fields = user_set_fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_USER,
    .run = user_set_run,
    .route = "PUT|PATCH /v1/users/{address}",
    .role = ROLE_DOMAIN,
};
