#include "deploy/admin/api/api_recovery.h"

#include "deploy/admin/api/api_call.h"
#include "deploy/admin/api/api_resets.h"
#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/calls/audit_words.h"
#include "deploy/admin/verbs/recovery/handover.h"
#include "deploy/admin/verbs/recovery/invitation.h"
#include "deploy/admin/verbs/recovery/link.h"
#include "deploy/admin/verbs/recovery/mail.h"
#include "deploy/admin/verbs/tokens/bearer.h"
#include "deploy/admin/verbs/tokens/totp.h"
#include "deploy/admin/verbs/transition/transition.h"
#include "deploy/admin/verbs/users/credentials.h"
#include "proto/message/mail_address.h"

#define LINK_PARAM                                                                                                     \
    {                                                                                                                  \
        "link", PARAM_SECRET, 0,                                                                                       \
            "Secret of the invitation, reset or confirmation link: the text after `#account=` in the link's URL."      \
    }

/* --- POST /v1/recovery --- */

static const struct verb_param request_params[] = {
    {"address", PARAM_WORD, PARAM_ARG | PARAM_UNSCOPED, "Address of the user who has forgotten the password."},
    VERB_LANGUAGE_PARAM,
    {NULL},
};

static const struct verb_cell request_cells[] = {
    {"url", CELL_TEXT,
     "Password reset link. Returned only if the user is an administrator without a second factor, and the caller may "
     "set that user's password.",
     .optional = true},
    {NULL},
};

/* Finds a user whose reset link this caller gets in the answer. ERR_NOTFOUND: the request is handled as a stranger's.
 * No user is looked up for a stranger or outside the caller's scope, so the time of the answer reveals nothing. */
static enum err unmailable_user_find(struct verb *v, const char *address, struct verb_recovery_user *out)
{
    const struct verb_principal *who = verb_principal(v);
    bool in_scope = false;
    bool outranks;
    if (verb_has_role(v, ROLE_DOMAIN) && !who->read_only && !who->suspended &&
        mail_address_valid(slice_str(address), MAIL_ADDRESS_STORED)) {
        TRY(verb_in_scope(v, address, &in_scope));
    }
    if (!in_scope) {
        return ERR_NOTFOUND;
    }
    TRY(verb_recovery_user_find(v, address, out));
    TRY(verb_in_scope(v, out->user.name, &in_scope)); /* The address may be in an alias domain. */
    TRY(verb_administrator_outranks(v, out->user.name, &outranks));
    if (!in_scope || outranks || !verb_recovery_is_open(out) || verb_recovery_may_mail(out)) {
        return ERR_NOTFOUND;
    }
    return OK;
}

static enum err request_run(struct verb *v)
{
    const struct api_call *call = api_call_of(v);
    struct verb_recovery_user u;
    struct verb_link link = {.anonymous = false};
    TRY(verb_link_url_require(v, call->api->cfg.config));
    TRY(verb_require(v, FEATURE_RECOVERY));
    const enum err e = unmailable_user_find(v, verb_text(v, "address"), &u);
    if (e == ERR_NOTFOUND || e == ERR_INVAL) {
        return api_resets_add(call->api->resets, call->client, verb_text(v, "address"), verb_text(v, "language"));
    }
    TRY(e);
    TRY(verb_link_give_reset(v, &u, &link));
    VERB_FIELDS(v, {"url", .text = link.url});
    return OK;
}

static const struct verb_def request = {
    .name = "recovery request",
    .help = "mail a password reset link to a user's recovery address; unauthenticated callers get the same response "
            "for any address",
    .params = request_params,
    .fields = request_cells,
    .errors = {{ERR_THROTTLED, PHRASE("link_client_rate",
                                      "too many links for password resets were requested; try again in a minute")}},
    .run = request_run,
    .route = "POST /v1/recovery",
    .role = ROLE_ANYONE,
    .traits = VERB_HARMLESS,
};

/* --- the link of a request --- */

struct shown_link {
    struct slice text;
    struct verb_recovery_user of;
    const Pb__RecoveryLink *link;
};

static enum err link_refuse(struct verb *v)
{
    verb_code(v, "link_invalid");
    return verb_fail(v, ERR_AUTH, NULL, CODED("sign_in.link", "the link has been used, or has expired"));
}

/* The browser may have somebody else's session, whose rights and audit log must play no part. */
static enum err link_take(struct verb *v, struct shown_link *out)
{
    struct api_identity *id = api_identity_of(v);
    id->bearer.token = NULL;
    id->principal = (struct verb_principal){.role = ROLE_ANYONE, .token = &id->bearer};
    TRY(verb_secret(v, "link", &out->text));
    const enum err e = verb_link_find(v, out->text, &out->of, &out->link);
    if (e == ERR_AUTH) {
        return link_refuse(v);
    }
    TRY(e);
    char *login = arena_printf(&v->arena, "%s-link", verb_link_kind_name(out->link->kind));
    TRY_ALLOC(login);
    v->audit->words.login = login;
    return OK;
}

/* --- POST /v1/recovery/check --- */

static const struct verb_param check_params[] = {LINK_PARAM, {NULL}};

static const struct verb_cell check_cells[] = {
    {"kind", CELL_TEXT, "Purpose of the link: `invitation`, `reset` or `confirmation`."},
    {"user", CELL_TEXT, "Address of the user for whom the link was issued."},
    {"recovery_address", CELL_TEXT, "Recovery address that the link confirms, if it is a confirmation link."},
    {"totp", CELL_BOOL, "Whether setting the password requires a code from the user's authenticator."},
    {NULL},
};

static enum err check_run(struct verb *v)
{
    struct shown_link s;
    TRY(link_take(v, &s));
    const bool totp = s.link->kind != LINK_CONFIRMATION && s.of.second_factor;
    VERB_FIELDS(v, {"kind", .text = verb_link_kind_name(s.link->kind)}, {"user", .text = s.of.user.name},
                {"recovery_address", .text = s.link->to != NULL ? s.link->to->address : NULL}, {"totp", .flag = totp});
    return OK;
}

static const struct verb_def check = {
    .name = "recovery check",
    .help = "show the purpose of an invitation, reset or confirmation link, without using it up",
    .params = check_params,
    .fields = check_cells,
    .run = check_run,
    .route = "POST /v1/recovery/check",
    .role = ROLE_ANYONE,
    .traits = VERB_HARMLESS,
};

/* --- POST /v1/recovery/confirm --- */

static const struct verb_param confirm_params[] = {LINK_PARAM, VERB_LANGUAGE_PARAM, {NULL}};

static enum err confirm_edit(struct verb *v, Pb__Recovery *io, void *user)
{
    const struct shown_link *s = user;
    if (s->link->kind != LINK_CONFIRMATION || verb_link_among(io, s->text) == NULL) {
        return link_refuse(v);
    }
    verb_audit(v, s->of.user.name, verb_recovery_words(v, io->confirmed), verb_recovery_words(v, s->link->to));
    io->confirmed = s->link->to;
    verb_recovery_links_drop(io, LINK_CONFIRMATION);
    verb_recovery_links_drop(io, LINK_RESET);
    return OK;
}

static enum err confirm_run(struct verb *v)
{
    struct shown_link s;
    TRY(link_take(v, &s));
    TRY(verb_recovery_change(v, &s.of, confirm_edit, &s));
    verb_recovery_mail_notice(v, &s.of, "confirmed", s.link->to->address);
    return OK;
}

static const struct verb_def confirm = {
    .name = "recovery confirm",
    .help = "confirm the address that received this link as the user's recovery address",
    .params = confirm_params,
    .run = confirm_run,
    .route = "POST /v1/recovery/confirm",
    .role = ROLE_ANYONE,
    .traits = VERB_HARMLESS,
};

/* --- POST /v1/recovery/password --- */

static const struct verb_param password_params[] = {
    LINK_PARAM,
    {"password", PARAM_SECRET, 0, "The user's new password."},
    {"code", PARAM_TEXT, PARAM_OPTION | PARAM_UNSCOPED | PARAM_NULLABLE,
     "Code from the user's authenticator, or a recovery code. Required if the user has a second factor."},
    VERB_LANGUAGE_PARAM,
    {NULL},
};

/* Removes the recovery address, with which a former holder could reset the password. ERR_EXISTS: there is none. */
static enum err address_drop_edit(struct verb *v, Pb__Recovery *io, void *user)
{
    const struct shown_link *s = user;
    if (verb_link_among(io, s->text) == NULL) {
        return link_refuse(v);
    }
    if (io->confirmed == NULL && verb_recovery_link_of_kind(io, LINK_CONFIRMATION) == NULL) {
        return ERR_EXISTS;
    }
    verb_audit(v, s->of.user.name, verb_recovery_words(v, io->confirmed), "");
    io->confirmed = NULL;
    verb_recovery_links_drop(io, LINK_CONFIRMATION);
    return OK;
}

/* An invitation may give the mailbox to another person. The recovery address is removed before the tokens are
 * suspended, because one of them may have created this invitation, which then stops working. */
static enum err former_holder_shut_out(struct verb *v, struct shown_link *s)
{
    bool handover;
    TRY(verb_handover_is_needed(v, &s->of, &handover));
    if (handover) {
        TRY(verb_handover_lock(v, &s->of, s->link));
    }
    const enum err e = verb_recovery_change(v, &s->of, address_drop_edit, s);
    if (e != ERR_EXISTS) {
        TRY(e);
    }
    if (handover) {
        return verb_handover_clear(v, &s->of);
    }
    return OK;
}

static enum err password_write(struct verb *v, struct shown_link *s, const struct verb_password *password)
{
    Pb__Credentials made = PB__CREDENTIALS__INIT;
    TRY(verb_password_make(v, password, &made));
    verb_invitations_end_warn(v, s->of.user.name);
    if (s->link->kind == LINK_INVITATION) {
        TRY(former_holder_shut_out(v, s));
    }
    return verb_user_credentials_replace(v, &s->of.user, s->link->version, &made);
}

/* A password that is refused must not use up a code. */
static enum err password_run(struct verb *v)
{
    struct shown_link s;
    struct verb_password password;
    TRY(link_take(v, &s));
    if (s.link->kind == LINK_CONFIRMATION) {
        return link_refuse(v);
    }
    TRY(verb_password_take_for(v, "password", s.of.user.name, &password));
    if (s.of.second_factor) { /* A mailed link was accepted on this value, so it must not be read again. */
        TRY(verb_totp_take(v, s.of.user.name, verb_text(v, "code")));
    }
    const enum err e = password_write(v, &s, &password);
    if (e == ERR_STALE || e == ERR_NOTFOUND) {
        return link_refuse(v);
    }
    TRY(e);
    /* The password is set, so a failure of this cleanup must not fail the request. The old links are invalid anyway. */
    if (s.link->kind == LINK_INVITATION) {
        (void)!verb_transition_finish(
            v, &(struct verb_transition){.kind = TRANSITION_USER_HANDOVER, .name = s.of.user.name});
    }
    (void)!verb_recovery_prune(v, s.of.user.name);
    const Pb__Credentials *old = s.of.user.row->credentials;
    if (old->argon2id.len + old->crypt.len > 0) {
        verb_recovery_mail_notice(v, &s.of, "changed", "");
    }
    return OK;
}

static const struct verb_def password_set = {
    .name = "recovery password",
    .help = "set the password with an invitation or reset link; sessions that were opened with the old password end, "
            "and an invitation also shuts out the former holder of the mailbox",
    .params = password_params,
    .run = password_run,
    .route = "POST /v1/recovery/password",
    .role = ROLE_ANYONE,
    .traits = VERB_HARMLESS,
};

const struct verb_def *const api_recovery_verbs[] = {&request, &check, &confirm, &password_set, NULL};
