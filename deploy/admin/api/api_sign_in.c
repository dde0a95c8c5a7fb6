/* The verbs that ctl has no use for: signing in and out, who the caller is, and the caller's own second factor. */
#include <stdio.h>

#include "deploy/admin/api/api_auth.h"
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/calls/audit_words.h"
#include "deploy/admin/verbs/directory/brand.h"
#include "deploy/admin/verbs/sending/limit_use.h"
#include "deploy/admin/verbs/tokens/console_url.h"
#include "deploy/admin/verbs/tokens/rights.h"
#include "deploy/admin/verbs/tokens/totp.h"
#include "deploy/admin/verbs/users/properties.h"
#include "proto/base/clock.h"
#include "proto/base/hex.h"
#include "proto/base/version.h"
#include "proto/message/mail_address.h"

#define SESSION_S (12 * 3600)

/* Safari keeps no Secure cookie from http://127.0.0.1, where nobody can listen in. */
static void cookie_set(struct api_identity *id, const char *value, int64_t age_s)
{
    char path[CONSOLE_PATH_BYTES];
    const char *secure = "; Secure";
    if (id->plain_origin) {
        secure = "";
    }
    snprintf(id->set_cookie, sizeof(id->set_cookie),
             API_AUTH_COOKIE "=%s; Path=%s/; Max-Age=%lld; HttpOnly; SameSite=Strict%s", value,
             console_path(id->bearer.console_url, path), (long long)age_s, secure);
}

/* --- GET /v1/me --- */

static const struct verb_cell me_cells[] = {
    {"role", CELL_TEXT, "Role of the caller, which determines the operations that it may use."},
    {"scope", CELL_TEXT, "Tenant, domain or user to which the caller's role is limited, if the role has a scope."},
    {"tenant", CELL_TEXT,
     "Tenant to which the caller's role is limited, or that owns the domain or user to which the role is limited. Has "
     "no value if there is no such tenant."},
    {"mailbox", CELL_TEXT, "Address of the caller's own mailbox, if the caller has one."},
    {"name", CELL_TEXT, "Display name of the user whose mailbox the caller has signed in to."},
    {"login", CELL_TEXT, "Name under which the caller appears in the audit log."},
    {"read_only", CELL_BOOL, "Whether the caller is limited to reading."},
    {"domain_moves", CELL_BOOL, VERB_DOMAIN_MOVES_HELP},
    {"suspended", CELL_BOOL, "Whether the caller's tenant is suspended."},
    {"tenant_held", CELL_TEXT, VERB_TENANT_HELD_HELP},
    {"totp", CELL_BOOL,
     "Whether signing in to the caller's mailbox requires an authenticator code. Null while a majority of the storage "
     "nodes is unavailable."},
    {"by_link", CELL_BOOL, "Whether the session was opened with a sign-in link."},
    {"expires", CELL_TIME, "Time at which the token or session expires. Null if it never expires."},
    {"version", CELL_TEXT, "Version of Pillarbox that the server runs."},
    {NULL},
};

/* Empty: it has none. An administrator who has signed in as somebody else is not at the own mailbox. */
static const char *own_mailbox(const Pb__Token *t)
{
    if (t->role == PB__TOKEN_ROLE__TOKEN_USER) {
        return t->scope;
    }
    if (t->by_link) {
        return "";
    }
    return t->mailbox;
}

static enum err me_run(struct verb *v)
{
    const struct api_identity *id = api_identity_of(v);
    const Pb__Token *t = id->bearer.token;
    const char *mailbox = own_mailbox(t);
    bool totp = false;
    const char *name = NULL;
    const char *held = "";
    if (!id->leaderless) {
        TRY(verb_tenant_hold_reason(v, id->principal.tenant_id, &held));
    }
    if (mailbox[0] != '\0' && !id->leaderless) {
        TRY(verb_totp_is_on(v, mailbox, &totp));
        TRY(verb_display_name(v, mailbox, &name));
    }
    VERB_FIELDS(v, {"role", .text = verb_role_name(id->principal.role)}, verb_text_value("scope", t->scope),
                verb_text_value("tenant", id->principal.tenant), verb_text_value("mailbox", mailbox),
                {"name", .text = name}, {"login", .text = id->login}, {"read_only", .flag = t->read_only},
                {"domain_moves", .flag = verb_token_may_move(t)}, {"suspended", .flag = id->principal.suspended},
                verb_text_value("tenant_held", held), {"totp", .flag = totp, .none = id->leaderless},
                {"by_link", .flag = t->by_link}, {"expires", .seconds = t->expires_s, .none = t->expires_s == 0},
                {"version", .text = PB_VERSION});
    return OK;
}

static const struct verb_def me = {
    .name = "me show",
    .help = "show who the caller is",
    .fields = me_cells,
    .run = me_run,
    .route = "GET /v1/me",
    .role = ROLE_USER,
    .traits = VERB_WITHOUT_MAJORITY,
};

/* --- POST /v1/login --- */

static const struct verb_param login_params[] = {
    {"address", PARAM_WORD, PARAM_OPTION | PARAM_REQUIRED | PARAM_UNSCOPED, "Address or login name of the user.",
     .needs = "password", .excludes = "link"},
    {"password", PARAM_SECRET, PARAM_OPTION, "The user's own password. Application passwords are not accepted.",
     .needs = "address"},
    {"code", PARAM_TEXT, PARAM_OPTION | PARAM_UNSCOPED | PARAM_NULLABLE,
     "Code from the user's authenticator, or a recovery code. Required if the user has an authenticator."},
    {"link", PARAM_SECRET, PARAM_OPTION, "Secret of a sign-in link, to sign in without an address and password."},
    {NULL},
};

static enum err login_refuse(struct verb *v)
{
    if (verb_given(v, "link")) {
        verb_code(v, "link_invalid");
        return verb_fail(v, ERR_AUTH, NULL, CODED("sign_in.link", "the link has been used, or has expired"));
    }
    verb_code(v, "login_failed");
    return verb_fail(
        v, ERR_AUTH, NULL,
        CODED("sign_in.wrong",
              "the sign-in was refused; if the address and the password are right, the account is disabled or "
              "suspended, or may not sign in here from your network"));
}

/* Writes the session, and makes its holder the caller. */
static enum err session_begin(struct verb *v, Pb__OpTokenSet *op)
{
    struct api_identity *id = api_identity_of(v);
    const Pb__Token *replaced = id->bearer.token;
    const int64_t now_s = clock_wall_s(clock_system());
    const Pb__TokenState *state;
    struct token_secret secret;
    op->add->kind = PB__TOKEN_KIND__TOKEN_SESSION;
    op->add->client = id->bearer.client;
    op->add->expires_s = now_s + SESSION_S;
    if (op->add->until_s != 0 && op->add->until_s < op->add->expires_s) {
        op->add->expires_s = op->add->until_s;
    }
    enum err e = verb_token_add(v, op, &secret);
    if (e == ERR_NOTFOUND || e == ERR_PERM) {
        return ERR_AUTH;
    }
    TRY(e);
    TRY(verb_token_verify(v, PB__TOKEN_KIND__TOKEN_SESSION, slice_str(secret.text), id->bearer.client, &state));
    if (replaced != NULL && replaced->kind == PB__TOKEN_KIND__TOKEN_SESSION) {
        (void)!verb_token_remove(v, replaced->id); /* otherwise it expires */
    }
    cookie_set(id, secret.text, op->add->expires_s - now_s);
    return api_identity_take(id, state);
}

/* The line names who signs in, although the request came from nobody. */
static enum err sign_in_audit(struct verb *v, const char *subject, const char *login, const Pb__Token *session)
{
    TRY_ALLOC(login);
    v->audit->words.login = (char *)(uintptr_t)login;
    verb_token_audit(v, subject, NULL, session);
    return OK;
}

/* One write removes the sign-in link and adds the session, so the sign-in link works once. */
static enum err login_by_link(struct verb *v)
{
    const Pb__TokenState *link;
    struct slice secret;
    Pb__OpTokenSet op = PB__OP_TOKEN_SET__INIT;
    TRY(verb_secret(v, "link", &secret));
    TRY(verb_token_verify(v, PB__TOKEN_KIND__TOKEN_LINK, secret, api_identity_of(v)->bearer.client, &link));
    Pb__Token session = *link->token;
    session.by_link = true;
    op.add = &session;
    op.remove = link->token->id;
    op.maker = link->token->id;
    TRY(sign_in_audit(v, "link", verb_token_login(&v->arena, &session), &session));
    return session_begin(v, &op);
}

static enum err session_begin_as(struct verb *v, struct account_ref *user)
{
    const Pb__TokenState *grant;
    Pb__Token session = PB__TOKEN__INIT;
    Pb__OpTokenSet op = PB__OP_TOKEN_SET__INIT;
    TRY(verb_grant_find(v, user->name, &grant));
    session.role = PB__TOKEN_ROLE__TOKEN_USER;
    session.scope = user->name;
    if (grant != NULL && verb_token_allows_client(grant->token, api_identity_of(v)->bearer.client)) {
        session = *grant->token;
        session.parent = grant->token->id;
        op.maker = grant->token->id;
        TRY(sign_in_audit(v, user->name, arena_strdup(&v->arena, user->name), &session));
    }
    session.mailbox = user->name;
    session.mailbox_version = user->version;
    op.add = &session;
    op.account = user->id.v;
    return session_begin(v, &op);
}

/* The second factor may have been turned on meanwhile, and the other sessions ended before this one was written. */
static enum err session_without_code_confirm(struct verb *v, const char *address)
{
    struct api_identity *id = api_identity_of(v);
    bool on = false;
    const enum err e = verb_totp_is_on(v, address, &on);
    if (e == OK && !on) {
        return OK;
    }
    cookie_set(id, "", 0);
    TRY(e);
    (void)!verb_token_remove(v, id->bearer.token->id); /* nobody has its secret */
    return ERR_AUTH;
}

static enum err login_by_password(struct verb *v)
{
    struct account_ref user;
    struct slice password;
    TRY(verb_secret(v, "password", &password));
    enum err e = api_identity_log_in(v, verb_text(v, "address"), password, &user);
    if (e == ERR_THROTTLED) {
        return verb_fail(v, e, NULL,
                         CODED("sign_in.many_passwords", "too many wrong passwords; try again in a minute"));
    }
    TRY(e);
    bool needs_code;
    TRY(verb_totp_is_on(v, user.name, &needs_code));
    if (needs_code) {
        TRY(verb_totp_take(v, user.name, verb_text(v, "code")));
    }
    TRY(session_begin_as(v, &user));
    if (!needs_code) {
        TRY(session_without_code_confirm(v, user.name));
    }
    api_identity_record_login(v, &user);
    return OK;
}

static enum err login_run(struct verb *v)
{
    enum err e;
    if (verb_given(v, "link")) {
        e = login_by_link(v);
    } else {
        e = login_by_password(v);
    }
    if (e == ERR_AUTH && v->reported != ERR_AUTH) {
        return login_refuse(v);
    }
    TRY(e);
    return me_run(v);
}

static const struct verb_def login = {
    .name = "console login",
    .help = "sign in to the console with a password or a sign-in link, and receive a session cookie",
    .params = login_params,
    .fields = me_cells,
    .run = login_run,
    .route = "POST /v1/login",
    .role = ROLE_ANYONE,
    .traits = VERB_HARMLESS,
};

/* --- POST /v1/logout --- */

static enum err logout_run(struct verb *v)
{
    struct api_identity *id = api_identity_of(v);
    if (id->bearer.token->kind != PB__TOKEN_KIND__TOKEN_SESSION) {
        return verb_refuse(v, NULL,
                           CODED("sign_in.no_session",
                                 "only a console session can sign out; to revoke a token, use DELETE /v1/tokens/{id}"));
    }
    enum err e = verb_token_remove(v, id->bearer.token->id);
    if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    cookie_set(id, "", 0);
    return OK;
}

static const struct verb_def logout = {
    .name = "console logout",
    .help = "end the console session that sends this request",
    .run = logout_run,
    .route = "POST /v1/logout",
    .role = ROLE_USER,
    .traits = VERB_HARMLESS,
};

/* --- /v1/me/totp --- */

static const struct verb_param api_sign_in_password_params[] = {
    {"password", PARAM_SECRET, 0, "The caller's current password."},
    {NULL},
};

static const struct verb_param code_params[] = {
    {"code", PARAM_WORD, PARAM_ARG | PARAM_UNSCOPED, "Code that the authenticator currently shows."},
    {NULL},
};

static const struct verb_param restrict_params[] = {
    {"app_passwords_only", PARAM_BOOL, PARAM_OPTION | PARAM_REQUIRED,
     "Whether mail programs must use application passwords, and cannot log in with the caller's own password."},
    {"password", PARAM_SECRET, 0, "The caller's current password."},
    {NULL},
};

static const struct verb_cell recovery_cells[] = {
    {"recovery_codes", CELL_TEXTS,
     "Recovery codes, each of which can be used once instead of an authenticator code. They are not shown again."},
    {NULL},
};

static const struct verb_cell totp_cells[] = {
    {"secret", CELL_TEXT, "TOTP secret for the authenticator, in base32."},
    {"uri", CELL_TEXT, "TOTP secret as an otpauth URI, for display as a QR code."},
    {NULL},
};

/* A read-only administrator may protect the own mailbox; a read-only token or sign-in link may not change a user's. */
static enum err own_mailbox_require(struct verb *v, const char **out)
{
    const Pb__Token *t = verb_bearer_token(v);
    *out = own_mailbox(t);
    if ((*out)[0] == '\0' ||
        (t->role == PB__TOKEN_ROLE__TOKEN_USER && (t->read_only || verb_principal(v)->suspended))) {
        return verb_fail(v, ERR_PERM, NULL,
                         CODED("sign_in.needs_password", "to do this, you must sign in with a mailbox's password"));
    }
    return verb_administrator_guard(v, NULL, *out);
}

/* Percent-encodes all but letters, digits, dots and "@". NULL without memory. */
static const char *uri_text(struct arena *a, const char *text)
{
    char *encoded = arena_calloc(a, strlen(text) + 1, 3);
    for (char *at = encoded; encoded != NULL && *text != '\0'; text++) {
        if (strchr("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_@", *text) != NULL) {
            *at++ = *text;
        } else {
            *at++ = '%';
            *at++ = hex_upper((uint8_t)*text >> 4);
            *at++ = hex_upper((uint8_t)*text);
        }
    }
    return encoded;
}

/* The brand's name, or else the domain. A colon would end the issuer within the label. */
static enum err totp_issuer_find(struct verb *v, const char *mailbox, const char **out)
{
    const Pb__Brand *brand;
    TRY(verb_brand_of_domain(v, mailbox, &brand));
    char *name = arena_strdup(&v->arena, brand->name[0] != '\0' ? brand->name : mail_address_domain(mailbox));
    TRY_ALLOC(name);
    for (char *colon = strchr(name, ':'); colon != NULL; colon = strchr(colon, ':')) {
        *colon = ' ';
    }
    *out = uri_text(&v->arena, name);
    TRY_ALLOC(*out);
    return OK;
}

static enum err totp_add_run(struct verb *v)
{
    const char *mailbox;
    char secret[TOTP_SECRET_SYMBOLS + 1];
    TRY(own_mailbox_require(v, &mailbox));
    TRY(verb_password_confirm(v, "password", mailbox));
    TRY(verb_totp_begin(v, mailbox, secret));
    const char *label = uri_text(&v->arena, mailbox);
    TRY_ALLOC(label);
    const char *issuer;
    TRY(totp_issuer_find(v, mailbox, &issuer));
    VERB_FIELDS(v, {"secret", .text = secret},
                {"uri", .text = arena_printf(&v->arena, "otpauth://totp/%s:%s?secret=%s&issuer=%s", issuer, label,
                                             secret, issuer)});
    return OK;
}

static enum err totp_confirm_run(struct verb *v)
{
    const char *mailbox;
    TRY(own_mailbox_require(v, &mailbox));
    return verb_totp_confirm(v, mailbox, verb_text(v, "code"));
}

static enum err totp_drop_run(struct verb *v)
{
    const char *mailbox;
    TRY(own_mailbox_require(v, &mailbox));
    TRY(verb_password_confirm(v, "password", mailbox));
    return verb_totp_remove(v, mailbox);
}

static enum err totp_recovery_run(struct verb *v)
{
    const char *mailbox;
    char *codes[VERB_RECOVERY_CODES];
    TRY(own_mailbox_require(v, &mailbox));
    TRY(verb_password_confirm(v, "password", mailbox));
    TRY(verb_totp_recovery_codes_make(v, mailbox, codes));
    VERB_FIELDS(v, {"recovery_codes", .texts = codes, .n = VERB_RECOVERY_CODES});
    return OK;
}

static enum err totp_restrict_run(struct verb *v)
{
    const char *mailbox;
    TRY(own_mailbox_require(v, &mailbox));
    TRY(verb_password_confirm(v, "password", mailbox));
    return verb_totp_restrict(v, mailbox, verb_number(v, "app_passwords_only") != 0);
}

static const struct verb_def totp_add = {
    .name = "me totp add",
    .help = "create a TOTP secret for the caller's authenticator; it takes effect once it is confirmed with a code",
    .params = api_sign_in_password_params,
    .fields = totp_cells,
    .run = totp_add_run,
    .route = "POST /v1/me/totp",
    .role = ROLE_USER,
    .traits = VERB_HARMLESS,
};

static const struct verb_def totp_confirm = {
    .name = "me totp confirm",
    .help =
        "confirm the new TOTP secret with a code; signing in then requires a code, and the caller's other sessions end",
    .params = code_params,
    .missing = PHRASE("sign_in.no_pending_secret", "no authenticator secret is waiting to be confirmed"),
    .run = totp_confirm_run,
    .route = "POST /v1/me/totp/confirm",
    .role = ROLE_USER,
    .traits = VERB_HARMLESS,
};

static const struct verb_def totp_drop = {
    .name = "me totp remove",
    .help = "remove the caller's authenticator, so that signing in requires only the password",
    .params = api_sign_in_password_params,
    .missing = PHRASE("sign_in.no_authenticator", "you have no authenticator for two-factor sign-in"),
    .run = totp_drop_run,
    .route = "POST /v1/me/totp/remove",
    .role = ROLE_USER,
    .traits = VERB_HARMLESS,
};

static const struct verb_def totp_recovery = {
    .name = "me totp recovery-codes",
    .help = "create ten recovery codes for signing in without the authenticator; earlier recovery codes stop working",
    .params = api_sign_in_password_params,
    .fields = recovery_cells,
    .missing = PHRASE("sign_in.no_authenticator", "you have no authenticator for two-factor sign-in"),
    .run = totp_recovery_run,
    .route = "POST /v1/me/totp/recovery-codes",
    .role = ROLE_USER,
    .traits = VERB_HARMLESS,
};

static const struct verb_def totp_restrict = {
    .name = "me totp restrict",
    .help = "restrict the caller's mail programs to application passwords, or lift that restriction",
    .params = restrict_params,
    .missing = PHRASE("sign_in.no_authenticator", "you have no authenticator for two-factor sign-in"),
    .run = totp_restrict_run,
    .route = "POST /v1/me/totp/restrict",
    .role = ROLE_USER,
    .traits = VERB_HARMLESS,
};

const struct verb_def *const api_auth_verbs[] = {
    &login, &logout, &me, &totp_add, &totp_confirm, &totp_drop, &totp_recovery, &totp_restrict, NULL};
