#include "deploy/admin/verbs/accounts/share.h"
#include "deploy/admin/verbs/apply/nested.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/leave/leave.h"
#include "deploy/admin/verbs/recovery/secure.h"
#include "deploy/admin/verbs/tokens/token.h"
#include "deploy/admin/verbs/users/change.h"
#include "deploy/admin/verbs/users/identity.h"
#include "deploy/admin/verbs/users/leaver.h"
#include "frontend/http/http_json.h"
#include "storage/mailbox/key.h"

extern VERB(forward_set);
extern VERB(vacation_set);

/* --- the forward and the reply --- */

static enum err setting_run(struct verb *v, const char *param, const struct verb_nested *nested)
{
    struct verb_nested_end end;
    if (nested->members == NULL) {
        return verb_fail(v, ERR_INVAL, param, CODED("value.not_utf8 field", "the text given for `%s` is not UTF-8"),
                         param);
    }
    const enum err e = verb_nested_run(v, nested, &end);
    if (e != OK) {
        return verb_fail(v, e, param, "%p", NESTED(phrase_in(&end.why)));
    }
    return OK;
}

/* It keeps no copy, which would fill a mailbox that nobody reads. */
static enum err forward_put(struct verb *v, struct verb_nested nested)
{
    const struct verb_texts given = verb_texts(v, "forward");
    SCOPED_JSON(members) = json_pack("{s:[],s:b}", "targets", "keep_copy", false);
    nested.def = &verbs_forward_set;
    nested.members = members;
    for (size_t i = 0; i < given.n; i++) {
        if (json_array_append_new(json_object_get(members, "targets"), json_string(given.list[i])) != 0) {
            nested.members = NULL;
        }
    }
    return setting_run(v, "forward", &nested);
}

static enum err reply_put(struct verb *v, struct verb_nested nested)
{
    if (!verb_given(v, "reply")) {
        return OK;
    }
    SCOPED_JSON(members) =
        json_pack("{s:b,s:s,s:n,s:n,s:n}", "enabled", true, "text", verb_text(v, "reply"), "subject", "from", "until");
    nested.def = &verbs_vacation_set;
    nested.members = members;
    return setting_run(v, "reply", &nested);
}

enum err verb_leave_settings_check(struct verb *v, const struct verb_leave *l)
{
    const struct verb_nested nested = {.subject = l->user.name, .dry = true, .name = v->name};
    TRY(forward_put(v, nested));
    return reply_put(v, nested);
}

/* The user's own reply ends before the mark is set. So the reply of a marked user is an administrator's, and stays. */
static enum err settings_put(struct verb *v, struct verb_secure *s, const struct verb_leave *l)
{
    const struct verb_nested nested = {.subject = s->user.name, .name = v->name};
    if (verb_given(v, "reply")) {
        TRY(reply_put(v, nested));
    } else if (!l->has_left || verb_cleared(v, "reply")) {
        TRY(verb_secure_vacation(v, s));
    }
    const enum err e = verb_leaver_mark(v, s->user.name);
    if (e != ERR_UNSUPPORTED) {
        TRY(e);
    }
    return forward_put(v, nested);
}

/* --- the ways in --- */

/* The password goes too, or it would count again once somebody enables the user. */
static enum err logins_end(struct verb *v, const struct account_ref *account)
{
    struct verb_user_row user;
    Pb__Credentials none = PB__CREDENTIALS__INIT;
    TRY(verb_user_row_find(v, account->name, &user));
    if (user.account.v != account->id.v) {
        return ERR_NOTFOUND;
    }
    if (!user.row->disabled) {
        TRY(verb_user_disabled_write(v, &user, true));
    }
    none.password_off = true;
    if (user.row->credentials->password_off) {
        return OK;
    }
    return verb_user_credentials_set(v, &user, &none);
}

static enum err role_end(struct verb *v, const char *user)
{
    const Pb__TokenState *grant;
    TRY(verb_administrator_guard(v, "address", user));
    TRY(verb_grant_find(v, user, &grant));
    if (grant == NULL) {
        return OK;
    }
    verb_token_audit(v, user, grant->token, NULL);
    return store_optional(verb_token_remove(v, grant->token->id));
}

static enum err shut_out_pass(struct verb *v, struct verb_secure *s, void *leave)
{
    s->found = 0;
    TRY(logins_end(v, &s->user));
    TRY(role_end(v, s->user.name));
    TRY(verb_secure_tokens(v, s));
    TRY(verb_secure_passwords(v, s));
    TRY(verb_secure_recovery(v, s));
    TRY(verb_secure_totp(v, s));
    TRY(verb_secure_scripts(v, s));
    return settings_put(v, s, leave);
}

enum err verb_leave_shut_out(struct verb *v, const struct verb_leave *l)
{
    struct verb_secure s = {.user = l->user, .all_scripts = true}; /* one might discard new mail */
    void *leave = (void *)(uintptr_t)l;
    TRY(shut_out_pass(v, &s, leave));
    return verb_secure_repeat(v, &s, shut_out_pass, leave);
}

/* --- teams and shared folders --- */

/* The rights go last, since a later run finds the team by them. */
static enum err team_leave(struct verb *v, const struct verb_leave *l, struct account_ref team)
{
    VERB_OWN_ARENA(v);
    struct share_right *rights;
    size_t n;
    size_t revoked = 0;
    bool member = false;
    team.actor = NULL;
    TRY(shares_get(v->backend, &team, NULL, &v->arena, &rights, &n));
    for (size_t i = 0; i < n; i++) {
        member = member || strcmp(rights[i].identifier, l->user.name) == 0;
    }
    if (member) {
        VERB_ROW(v, {"team", .text = team.name});
    }
    if (!member || l->dry_run) {
        return OK;
    }
    TRY(verb_identity_revoke(v, l->user.name, team.id, &revoked));
    return verb_share_set(v, &team, &(struct share_change){.folder = "", .subtree = true, .identifier = l->user.name});
}

enum err verb_leave_teams(struct verb *v, const struct verb_leave *l)
{
    struct account_ref user;
    struct account_ref *owners;
    size_t n;
    TRY(verb_share_user(v, l->user.name, &user));
    TRY(shares_owners(v->backend, &user, true, &v->arena, &owners, &n));
    for (size_t i = 0; i < n; i++) {
        TRY(store_optional(team_leave(v, l, owners[i]))); /* it may be being removed */
    }
    return OK;
}
