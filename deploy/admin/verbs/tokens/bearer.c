#include "deploy/admin/verbs/tokens/bearer.h"

#include "deploy/admin/verbs/context/param.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/tokens/token.h"
#include "proto/base/networks.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "storage/directory/token_state.h"

#define WHY_BYTES_MAX 1024

const Pb__Token *verb_bearer_token(const struct verb *v)
{
    const struct verb_bearer *b = verb_principal(v)->token;
    if (b == NULL) {
        return NULL;
    }
    return b->token;
}

bool verb_token_may_move(const Pb__Token *t)
{
    return dir_token_may_move(t);
}

bool verb_may_move(const struct verb *v)
{
    const Pb__Token *own = verb_bearer_token(v);
    return own == NULL || dir_token_may_move(own);
}

/* A caller that ends, or is bound to networks, would escape that by the password of an administrator of its own role
 * who is not. Weaker users are its job: a billing system sets their passwords. */
static bool bearer_outlasts(const struct verb *v, const Pb__Token *grant)
{
    const Pb__Token *own = verb_bearer_token(v);
    struct networks mine;
    struct networks theirs;
    SCOPED_BUF(why, WHY_BYTES_MAX);
    if (own == NULL || own->role < grant->role) {
        return true;
    }
    if (own->until_s != 0 && (grant->until_s == 0 || grant->until_s > own->until_s)) {
        return false;
    }
    return own->networks[0] == '\0' ||
           (networks_parse(own->networks, &mine, &why) == OK && networks_parse(grant->networks, &theirs, &why) == OK &&
            theirs.n > 0 && networks_within(&theirs, &mine));
}

static bool bearer_moves_as(const struct verb *v, const Pb__Token *grant)
{
    return verb_may_move(v) || !dir_token_may_move(grant);
}

bool verb_bearer_includes(const struct verb *v, const Pb__TokenState *other)
{
    return verb_token_covered(v, other) && bearer_outlasts(v, other->token) && bearer_moves_as(v, other->token);
}

enum err verb_administrator_outranks(struct verb *v, const char *address, bool *out)
{
    const Pb__ResolvedTarget *user;
    const Pb__TokenState *grant;
    *out = false;
    if (verb_has_role(v, ROLE_OPERATOR) && verb_bearer_token(v) == NULL) {
        return OK;
    }
    enum err e = verb_account_find(v, address, &user);
    if (e == ERR_NOTFOUND || e == ERR_INVAL) {
        return OK;
    }
    TRY(e);
    TRY(verb_grant_find(v, user->name, &grant));
    *out = grant != NULL && !verb_bearer_includes(v, grant);
    return OK;
}

enum err verb_administrator_guard(struct verb *v, const char *param, const char *address)
{
    bool outranks;
    TRY(verb_administrator_outranks(v, address, &outranks));
    if (!outranks) {
        return OK;
    }
    verb_code(v, "stronger_administrator");
    return verb_fail(v, ERR_PERM, param,
                     CODED("rights.stronger", "this user is an administrator with more rights than you have"));
}

enum err verb_password_confirm(struct verb *v, const char *param, const char *address)
{
    const struct verb_bearer *b = verb_principal(v)->token;
    struct slice password;
    if (b == NULL) {
        return verb_refuse(v, param, CODED("password.api_only", "the password can be checked only through the API"));
    }
    TRY(verb_secret(v, param, &password));
    enum err e = b->password_check(v, address, password);
    if (e == ERR_AUTH) {
        verb_code(v, "wrong_password");
        return verb_fail(v, ERR_PERM, param, CODED("password.wrong", "the password is wrong"));
    }
    if (e == ERR_THROTTLED) {
        return verb_fail(v, e, param,
                         CODED("sign_in.many_passwords", "too many wrong passwords; try again in a minute"));
    }
    return verb_report(v, e, address);
}

const char *verb_bearer_person(const struct verb *v)
{
    const struct verb_bearer *bearer = verb_principal(v)->token;
    if (bearer == NULL || bearer->person == NULL || bearer->person[0] == '\0') {
        return NULL;
    }
    return bearer->person;
}

bool verb_bearer_is_user(const struct verb *v, const char *user)
{
    const struct verb_principal *caller = verb_principal(v);
    const char *person = verb_bearer_person(v);
    return (caller->role == ROLE_USER && strcmp(caller->scope, user) == 0) ||
           (person != NULL && strcmp(person, user) == 0);
}

enum err verb_diversion_guard(struct verb *v, const char *param)
{
    if (verb_principal(v)->role == ROLE_USER || !mail_address_has_at(slice_str(verb_text(v, param)))) {
        return OK;
    }
    return verb_administrator_guard(v, param, verb_text(v, param));
}
