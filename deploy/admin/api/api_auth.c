#include "deploy/admin/api/api_auth.h"

#include <inttypes.h>
#include <stdio.h>

#include "deploy/admin/api/api_passwords.h"
#include "deploy/admin/verbs/tokens/console_url.h"
#include "deploy/admin/verbs/tokens/leaderless.h"
#include "frontend/backend/backend_node.h"
#include "frontend/backend/gateway.h"
#include "frontend/backend/gateways.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define ARENA_BYTES (64 * 1024)
#define WHY_BYTES_MAX 1024

METRIC_COUNTER(metric_token_suspended, "pillarbox_api_token_suspended_total",
               "Number of API requests that were refused because the token is suspended, or its creator may not sign "
               "in from the client's network.");

struct api_auth {
    struct api_passwords *passwords;
    const char *console_url;
    struct arena arena;
};

static enum err api_auth_start(struct api_auth *a, const struct config *c, struct backend *backend, struct buf *why)
{
    arena_init(&a->arena, ARENA_BYTES);
    metric_register(&metric_token_suspended); /* The alert rule needs a 0 to notice the first refusal. */
    TRY(console_url(c, &a->arena, &a->console_url));
    return api_passwords_open(c, backend, &a->passwords, why);
}

enum err api_auth_open(const struct config *c, struct backend *backend, struct api_auth **out, struct buf *why)
{
    struct api_auth *a = mem_zalloc(sizeof(*a));
    TRY_ALLOC(a);
    enum err e = api_auth_start(a, c, backend, why);
    if (e != OK) {
        api_auth_close(a);
        return e;
    }
    *out = a;
    return OK;
}

void api_auth_close(struct api_auth *a)
{
    if (a != NULL) {
        api_passwords_close(a->passwords);
        arena_fini(&a->arena);
        mem_free(a);
    }
}

struct api_identity *api_identity_of(const struct verb *v)
{
    return (struct api_identity *)(uintptr_t)verb_principal(v)->token;
}

enum err api_identity_log_in(struct verb *v, const char *user, struct slice password, struct account_ref *out)
{
    const struct api_identity *id = api_identity_of(v);
    return api_passwords_check(id->auth->passwords, v, user, password, id->bearer.client, out);
}

void api_identity_record_login(const struct verb *v, const struct account_ref *user)
{
    api_passwords_record(api_identity_of(v)->auth->passwords, user);
}

static enum err bearer_password_check(struct verb *v, const char *address, struct slice password)
{
    struct account_ref account;
    return api_identity_log_in(v, address, password, &account);
}

/* --- the fields --- */

/* credentials = "Bearer" 1*SP token (RFC 6750, 2.1) */
static struct slice bearer_secret(struct slice authorization)
{
    if (!slice_ieq_str(piece_cut(&authorization, ' '), "Bearer")) {
        return slice_str("");
    }
    return slice_trim(authorization);
}

/* cookie-string = name "=" value *( "; " name "=" value ) (RFC 6265, 4.2.1). A second cookie of our name was set by
 * another host of the domain, and nothing tells which is ours. */
static struct slice cookie_secret(struct slice cookies)
{
    struct slice found = slice_str("");
    unsigned n = 0;
    while (cookies.n > 0) {
        struct slice pair = piece_take(&cookies, ';');
        if (slice_eq_str(piece_cut(&pair, '='), API_AUTH_COOKIE)) {
            found = pair;
            n++;
        }
    }
    if (n != 1) {
        return slice_str("");
    }
    return found;
}

static bool origin_is_plain(struct slice origin)
{
    static const char scheme[] = "http://";
    return slice_istarts_with(origin, scheme) && console_host_is_loopback(slice_sub(origin, strlen(scheme), origin.n));
}

/* --- identities --- */

static const char *text_or_null(const char *text)
{
    if (text[0] == '\0') {
        return NULL;
    }
    return text;
}

enum err api_identity_take(struct api_identity *id, const Pb__TokenState *given)
{
    ProtobufCMessage *copy;
    TRY(backend_message_copy(&given->base, &id->arena, &copy));
    const Pb__TokenState *state = (const Pb__TokenState *)(const void *)copy;
    const char *login = verb_token_login(&id->arena, state->token);
    TRY_ALLOC(login);
    id->login = login;
    id->bearer.token = state->token;
    id->bearer.person = verb_token_person(state);
    id->principal = (struct verb_principal){.role = verb_token_role(state->token),
                                            .scope = text_or_null(state->token->scope),
                                            .tenant = text_or_null(state->tenant),
                                            .tenant_id = state->tenant_id,
                                            .serial = state->serial,
                                            .read_only = state->token->read_only,
                                            .suspended = state->suspended,
                                            .token = &id->bearer};
    return OK;
}

/* The leaders get the time of an election to answer, unless the directory has had none for so long already. */
static enum err secret_verify_or_fall_back(struct verb *v, Pb__TokenKind kind, struct slice secret,
                                           struct api_identity *id, const Pb__TokenState **out)
{
    const struct backend_gateway_config brief = {.shared = v->gateways, .timeout_ms = API_ELECTION_MS};
    SCOPED_BUF(why, WHY_BYTES_MAX);
    TRY(backend_open_gateway(&brief, &v->backend, &why));
    if (gateways_outage_ms(v->gateways) <= API_ELECTION_MS) {
        const enum err e = verb_token_verify(v, kind, secret, id->bearer.client, out);
        if (e != ERR_UNAVAILABLE && e != ERR_NOT_LEADER && e != ERR_TIMEOUT && e != ERR_CLOSED) {
            return e;
        }
    }
    TRY(verb_token_verify_leaderless(v, kind, secret, id->bearer.client, out));
    id->leaderless = true;
    return OK;
}

static enum err secret_verify(struct verb *v, const struct api_auth_request *r, Pb__TokenKind kind, struct slice secret,
                              struct api_identity *id, const Pb__TokenState **out)
{
    if (r->without_majority) {
        return secret_verify_or_fall_back(v, kind, secret, id, out);
    }
    return verb_token_verify(v, kind, secret, r->client_address, out);
}

/* If the token was refused because of its creator, this chooses the problem for the answer and logs the refusal. */
static void creator_refusal_note(const struct verb *v, struct slice secret, struct api_identity *id)
{
    char token[17];
    if (v->code == NULL) {
        return;
    }
    id->refusal = API_TOKEN_SUSPENDED;
    if (strcmp(v->code, VERB_TOKEN_RESTRICTED) == 0) {
        id->refusal = API_TOKEN_RESTRICTED;
    }
    snprintf(token, sizeof(token), "%016" PRIx64, token_secret_id(secret));
    metric_inc(&metric_token_suspended);
    log_info("api.token_suspended", "a token was refused because of its creator", LOG_STR("id", token),
             LOG_STR("ip", id->bearer.client), LOG_STR("why", v->code));
}

enum err api_auth_identify(struct api_auth *a, struct verb *v, const struct api_auth_request *r,
                           struct api_identity *out)
{
    const Pb__TokenState *state;
    *out = (struct api_identity){.bearer = {.console_url = a->console_url, .password_check = bearer_password_check},
                                 .principal = {.role = ROLE_ANYONE, .token = &out->bearer},
                                 .login = "anyone",
                                 .auth = a,
                                 .refusal = API_UNAUTHORIZED,
                                 .plain_origin = origin_is_plain(r->origin)};
    arena_init(&out->arena, ARENA_BYTES);
    snprintf(out->bearer.client, sizeof(out->bearer.client), "%s", r->client_address);
    if (r->authorization.n > 0) {
        const struct slice secret = bearer_secret(r->authorization);
        const enum err e = secret_verify(v, r, PB__TOKEN_KIND__TOKEN_BEARER, secret, out, &state);
        if (e == ERR_AUTH) {
            creator_refusal_note(v, secret, out);
        }
        TRY(e);
        return api_identity_take(out, state);
    }
    TRY(secret_verify(v, r, PB__TOKEN_KIND__TOKEN_SESSION, cookie_secret(r->cookie), out, &state));
    if (r->changes && !r->has_console_field) {
        return ERR_PERM;
    }
    return api_identity_take(out, state);
}

void api_identity_fini(struct api_identity *id)
{
    explicit_bzero(id->set_cookie, sizeof(id->set_cookie));
    arena_fini(&id->arena);
}
