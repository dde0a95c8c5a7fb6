/* Takes a stolen account back. Sessions need seconds to end, and one of them may meanwhile put back what was just
 * removed. So a pass over all steps is followed by a wait for the sessions, until a pass finds nothing. No step
 * depends on an earlier run, so one that was interrupted is repeated. */
#include <stdio.h>

#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/accounts/share.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/recovery/secure.h"
#include "deploy/admin/verbs/sending/queue.h"
#include "deploy/admin/verbs/sieve/sieve_running.h"
#include "deploy/admin/verbs/tokens/token.h"
#include "deploy/admin/verbs/users/credentials.h"
#include "deploy/admin/verbs/users/secure.h"
#include "deploy/admin/verbs/users/senders.h"
#include "deploy/admin/verbs/users/session.h"
#include "frontend/backend/backend_node.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

static const struct verb_param user_secure_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Email address of the user."},
    {"dry_run", PARAM_FLAG, PARAM_OPTION, "Change nothing. Only show what would be revoked, suspended or held."},
    {"password", PARAM_SECRET, PARAM_OPTION,
     "New password for the user. ctl asks for it even if this option is omitted.",
     .summary = "New password for the user.", .label = "Password"},
    {NULL},
};

static const struct verb_cell user_secure_fields[] = {
    {"user", CELL_TEXT, "Email address of the user, in the form in which it is stored."},
    {"dry_run", CELL_BOOL, "Whether this was a dry run, which changed nothing."},
    {"new_password", CELL_BOOL,
     "Whether the user gets a new password. False if the password is turned off, or if only another server checks it."},
    {"disables", CELL_BOOL,
     "Whether this command disables the user. It does so if an external password service or an OAuth issuer would "
     "otherwise still let the attacker log in."},
    {"administrator", CELL_TEXT,
     "The user's administrator role, which is not changed. Has no value if the user is not an administrator."},
    {"sessions", CELL_LIST, "The user's open mail client sessions, which this command closes.", verb_session_cells},
    {"tokens", CELL_LIST,
     "The user's own sessions, links and API tokens, which this command revokes, and the other tokens that the user "
     "has created, which it suspends.",
     verb_secure_token_cells},
    {"application_passwords", CELL_TEXTS, "Names of the application passwords that are removed."},
    {"totp", CELL_BOOL, "Whether the user has a second factor (TOTP), which this command removes."},
    {"recovery_address", CELL_TEXT,
     "The user's recovery address, which this command removes together with all links that can set the password.",
     .optional = true},
    {"forward", CELL_TEXTS, "Addresses to which the user's mail is forwarded. This command suspends the forward."},
    {"vacation", CELL_TEXT,
     "Text of the user's vacation reply, if it is enabled. The reply is turned off, and its text is kept."},
    {"scripts", CELL_LIST,
     "The user's active Sieve scripts. This command suspends the scripts that can send mail, or file it into other "
     "users' folders.",
     verb_running_script_cells},
    {"shares", CELL_LIST,
     "Rights that other users have on the user's folders. This command suspends them, except those of `team_members`.",
     verb_share_cells},
    {"team_members", CELL_TEXTS, "Members of the team, if the mailbox is a team's. They keep their rights.",
     .optional = true},
    {"blocked_senders", CELL_TEXTS, "Senders that the user has blocked. They remain blocked.", .optional = true},
    {"held_recipients", CELL_NUMBER,
     "Number of recipients of the user's queued and scheduled mail. This command puts that mail on hold."},
    {NULL},
};

/* The ways in come first, and the password before what a login could set again. */
static enum err (*const steps[])(struct verb *v, struct verb_secure *s) = {
    verb_secure_tokens, verb_secure_passwords, verb_secure_recovery, verb_secure_totp, verb_secure_mail,
};

/* --- before anything is changed --- */

static enum err new_password_make(struct verb *v, const Pb__Credentials *has, Pb__Credentials *out)
{
    struct verb_password password;
    bool same;
    if (v->caller->principal != NULL && !verb_given(v, "password")) {
        return verb_refuse(v, "password", CODED("secure.needs_password", "the user needs a new password"));
    }
    TRY(verb_password_take(v, "password", &password));
    TRY(verb_password_is_set(&password, has, &same));
    if (same) {
        verb_warn(v, CODED("secure.same_password",
                           "the new password is the same as the user's current password; unless you are repeating an "
                           "interrupted run, set a different password"));
    }
    return verb_password_make(v, &password, out);
}

static enum err new_password_take(struct verb *v, const Pb__Credentials *has, struct arena *arena,
                                  Pb__Credentials **out)
{
    Pb__Credentials made = PB__CREDENTIALS__INIT;
    ProtobufCMessage *copy;
    TRY(new_password_make(v, has, &made));
    TRY(backend_message_copy(&made.base, arena, &copy));
    *out = (Pb__Credentials *)(void *)copy;
    return OK;
}

/* Says what lies beyond this command. */
static void rest_warn(struct verb *v, const struct verb_secure *s, const Pb__ReadAccountResult *row, bool administrator)
{
    if (s->external && !s->dry_run) {
        verb_warn(
            v, CODED("secure.elsewhere",
                     "the user has been disabled, because another server authenticates this user and this command "
                     "cannot change the password there; secure the account on that server, and then enable the user"));
    }
    if (administrator && !s->dry_run) {
        verb_warn(v, CODED("secure.administrator",
                           "the user is an administrator; check the audit log for changes that the attacker has made"));
    }
    if (row->remote != NULL && row->remote->remote) {
        verb_warn(v,
                  CODED("secure.remote",
                        "the account is remote (its mail is still on the old server), and this command does not secure "
                        "the password, scripts and mail queue on that server; secure them there yourself"));
    }
}

static enum err secure_prepare(struct verb *v, struct arena *arena, struct verb_secure *s)
{
    const Pb__ResolvedTarget *user;
    const Pb__ReadAccountResult *row;
    const Pb__TokenState *grant;
    Pb__Setting *issuer;
    TRY(verb_account_find(v, verb_text(v, "address"), &user));
    TRY(verb_require(v, FEATURE_TOKENS));
    TRY(verb_administrator_guard(v, "address", user->name));
    s->user = (struct account_ref){.id = {user->account}, .shard = {user->shard}};
    snprintf(s->user.name, sizeof(s->user.name), "%s", user->name);
    TRY(verb_account_read(v, s->user.shard, s->user.id, &row));
    TRY(verb_grant_find(v, user->name, &grant));
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_DOMAIN_ISSUER, mail_address_domain(user->name), &issuer));
    const bool off = row->credentials->password_off;
    const bool new_password = !off && !verb_password_is_external(user, row->credentials);
    s->external = issuer != NULL || (user->has_login_url && !off);
    if (new_password && !s->dry_run) {
        TRY(new_password_take(v, row->credentials, arena, &s->credentials));
    }
    rest_warn(v, s, row, grant != NULL);
    VERB_FIELDS(v, {"user", .text = user->name}, {"dry_run", .flag = s->dry_run},
                {"new_password", .flag = new_password}, {"disables", .flag = s->external},
                {"administrator", .text = grant != NULL ? verb_role_name(verb_token_role(grant->token)) : NULL});
    return OK;
}

/* --- passes --- */

static enum err pass_run(struct verb *v, struct verb_secure *s, void *out_queued)
{
    TRY(verb_secure_pass_begin(v, s));
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        TRY(steps[i](v, s));
    }
    s->first_pass = false;
    return verb_queue_hold_stolen(v, &s->user, s->dry_run, out_queued);
}

/* A thief may block the bank to hide its warnings. The user's own entries look the same, so the list is only shown. */
static enum err blocked_senders_give(struct verb *v, const char *user)
{
    struct verb_senders lists;
    TRY(verb_senders_get(v, user, &lists));
    VERB_FIELDS(v, {"blocked_senders", .texts = lists.blocked.list, .n = lists.blocked.n});
    return OK;
}

static enum err user_secure_run(struct verb *v)
{
    SCOPED_ARENA(arena, v->arena.limit_bytes);
    struct verb_secure s = {
        .dry_run = verb_given(v, "dry_run"), .first_pass = true, .suspends = true, .reason = SUSPENDED_SECURED};
    bool partial = false;
    struct verb_queue_stolen queued = {.held = 0};
    TRY(secure_prepare(v, &arena, &s));
    verb_list(v, "sessions");
    TRY(verb_session_rows(v, s.user.shard, s.user.id, &partial));
    if (partial) {
        verb_warn(v, CODED("secure.sessions",
                           "the list of sessions is incomplete; sessions that are missing from it are closed too"));
    }
    TRY(pass_run(v, &s, &queued));
    if (!s.dry_run) {
        TRY(verb_secure_repeat(v, &s, pass_run, &queued));
    }
    if (queued.unheld > 0) {
        verb_warn(
            v, CODED("secure.not_held",
                     "some mail that was forwarded to local mailboxes is still queued and may still be delivered. That "
                     "mail cannot be held, because it also has other recipients or is waiting for free space"));
    }
    TRY(blocked_senders_give(v, s.user.name));
    VERB_FIELDS(v, {"held_recipients", .number = queued.held});
    return OK;
}

VERB(user_secure) = {
    .name = "user secure",
    .group = GROUP_SENDING,
    .help = "secure a compromised account: set a new password, revoke all other access, suspend forwarding and "
            "sharing, and hold "
            "the queued mail",
    .params = user_secure_params,
    .fields = user_secure_fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_USER,
    .run = user_secure_run,
    .route = "POST /v1/users/{address}/secure",
    .role = ROLE_DOMAIN,
    .traits = VERB_LONG,
};
