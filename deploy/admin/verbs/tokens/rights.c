#include "deploy/admin/verbs/tokens/rights.h"

#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/verbs/logins/options.h"
#include "proto/base/networks.h"
#include "proto/base/clock.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "storage/directory/token_state.h"

#define WHY_BYTES_MAX 1024
#define LOGIN_BYTES_MAX 330
#define NETWORKS_BYTES_MAX 512

static enum err stronger_fail(struct verb *v, const char *param)
{
    verb_code(v, "stronger_than_caller");
    return verb_fail(v, ERR_PERM, param,
                     CODED("rights.more what", "%s: you cannot grant more rights than you have yourself"), param);
}

/* --- role and scope --- */

/* The name as the directory spells it. */
static enum err scope_find(struct verb *v, enum verb_role role, const char *name, const char **out)
{
    const Pb__Tenant *tenant;
    const Pb__ResolvedTarget *user;
    if (role == ROLE_DOMAIN) {
        return verb_domain_find(v, name, out);
    }
    if (role == ROLE_TENANT) {
        TRY(verb_tenant_get(v, name, &tenant));
        *out = tenant->name;
        return OK;
    }
    TRY(verb_account_find(v, name, &user));
    *out = user->name;
    return OK;
}

/* Another's name is refused before it is looked up, so the answer does not tell whether it exists. */
static enum err scope_take(struct verb *v, enum verb_role role, const char *name, Pb__Token *io)
{
    const char *stored = NULL;
    bool inside = !verb_is_scoped(v) || strcmp(name, verb_principal(v)->scope) == 0;
    if (role != ROLE_TENANT) {
        TRY(verb_in_scope(v, name, &inside));
    }
    if (!inside) {
        return stronger_fail(v, "scope");
    }
    enum err e = scope_find(v, role, name, &stored);
    if (e == ERR_NOTFOUND || e == ERR_INVAL) {
        return verb_fail(v, ERR_NOTFOUND, "scope", CODED("no_scope role name", "there is no %s %s"),
                         verb_role_name(role), verb_safe(&v->arena, name));
    }
    TRY(e);
    io->scope = (char *)(uintptr_t)stored;
    return OK;
}

static enum err role_take(struct verb *v, Pb__Token *io)
{
    const struct verb_principal *who = verb_principal(v);
    const enum verb_role role = (enum verb_role)(ROLE_OPERATOR + verb_number(v, "role"));
    const char *scope = verb_text(v, "scope");
    io->role = (Pb__TokenRole)role;
    if (!verb_has_role(v, role)) {
        return stronger_fail(v, "role");
    }
    if (scope == NULL && role == who->role) {
        scope = who->scope;
    }
    if (role <= ROLE_PROVIDER && scope != NULL) {
        return verb_refuse(
            v, "scope",
            CODED("rights.no_scope role", "the %s role cannot have a scope, because it applies to the whole cluster"),
            verb_role_name(role));
    }
    if (role <= ROLE_PROVIDER) {
        return OK;
    }
    if (scope == NULL) {
        return verb_refuse(v, "scope",
                           CODED("rights.needs_scope role",
                                 "the %s role needs a scope: the tenant, domain or user that the role is limited to"),
                           verb_role_name(role));
    }
    return scope_take(v, role, scope, io);
}

/* Only an operator gets the right by default. The roles with a scope cannot move anything. */
static enum err domain_moves_take(struct verb *v, Pb__Token *io)
{
    const bool given = verb_given(v, "domain_moves");
    const bool is_operator = io->role == PB__TOKEN_ROLE__TOKEN_OPERATOR;
    const bool wanted = given ? verb_number(v, "domain_moves") != 0 : is_operator && verb_may_move(v);
    if (io->role > PB__TOKEN_ROLE__TOKEN_PROVIDER) {
        return OK;
    }
    if (wanted && !verb_may_move(v)) {
        return stronger_fail(v, "domain_moves");
    }
    io->no_domain_moves = !wanted;
    io->domain_moves = wanted && !is_operator;
    if (io->domain_moves) {
        return verb_require(v, FEATURE_EXPLICIT_MOVES);
    }
    if (!wanted && (given || is_operator)) { /* Older nodes would not enforce the restriction. */
        return verb_require(v, FEATURE_DOMAIN_MOVES);
    }
    return OK;
}

enum err verb_rights_take(struct verb *v, Pb__Token *io)
{
    const Pb__Token *own = verb_bearer_token(v);
    const char *login = v->caller->login;
    TRY(verb_require(v, FEATURE_TOKENS));
    TRY(role_take(v, io));
    TRY(domain_moves_take(v, io));
    io->read_only = verb_given(v, "read_only") || verb_principal(v)->read_only;
    if (own != NULL) {
        io->networks = own->networks;
        io->until_s = own->until_s;
        io->expires_s = own->until_s;
    }
    if (own != NULL && own->by_link) {
        login = own->name;
    }
    io->name = arena_printf(&v->arena, "%.*s", LOGIN_BYTES_MAX, login);
    TRY_ALLOC(io->name);
    return OK;
}

/* --- networks and lifetime --- */

static enum err networks_narrow(struct verb *v, Pb__Token *io)
{
    struct networks own;
    struct networks wanted;
    SCOPED_BUF(why, WHY_BYTES_MAX);
    const char *text = verb_texts_join(v, verb_texts(v, "networks"), ",");
    TRY_ALLOC(text);
    if (strlen(text) > NETWORKS_BYTES_MAX || strpbrk(text, " \t\r\n\v\f") != NULL ||
        networks_parse(text, &wanted, &why) != OK || wanted.n == 0) {
        return verb_refuse(
            v, "networks",
            CODED("value.networks most", "expected networks such as 192.0.2.0/24, of at most %d bytes in total"),
            NETWORKS_BYTES_MAX);
    }
    TRY(networks_parse(io->networks, &own, &why));
    if (own.n > 0 && !networks_within(&wanted, &own)) {
        return stronger_fail(v, "networks");
    }
    io->networks = (char *)(uintptr_t)text;
    return OK;
}

enum err verb_rights_narrow(struct verb *v, Pb__Token *io)
{
    const int64_t expires_s = (int64_t)verb_number(v, "expires");
    if (io->until_s != 0 && expires_s > io->until_s) {
        return stronger_fail(v, "expires");
    }
    if (expires_s != 0) {
        io->expires_s = expires_s;
        io->until_s = expires_s;
    }
    if (verb_given(v, "networks")) {
        return networks_narrow(v, io);
    }
    return OK;
}

enum err verb_rights_give(struct verb *v, Pb__Token *t, struct token_secret *out)
{
    const Pb__Token *own = verb_bearer_token(v);
    Pb__OpTokenSet op = PB__OP_TOKEN_SET__INIT;
    op.add = t;
    if (own != NULL) {
        op.maker = own->id;
    }
    t->created_s = clock_wall_s(clock_system());
    return verb_token_add(v, &op, out);
}

/* --- results --- */

struct verb_value verb_text_value(const char *name, const char *text)
{
    return (struct verb_value){name, .text = text, .none = text == NULL || text[0] == '\0'};
}

enum err verb_rights_values(struct verb *v, const Pb__Token *t, struct verb_value out[VERB_RIGHTS_VALUES])
{
    struct slice rest = slice_str(t->networks);
    char **networks = arena_calloc(&v->arena, rest.n + 1, sizeof(*networks));
    size_t n = 0;
    TRY_ALLOC(networks);
    while (rest.n > 0) {
        const struct slice network = piece_take(&rest, ',');
        networks[n] = arena_slice_str(&v->arena, network);
        TRY_ALLOC(networks[n]);
        n += network.n > 0;
    }
    *out++ = verb_text_value("role", verb_role_name(verb_token_role(t)));
    *out++ = verb_text_value("scope", t->scope);
    *out++ = (struct verb_value){"read_only", .flag = t->read_only};
    *out++ = (struct verb_value){"networks", .texts = networks, .n = n};
    *out++ = (struct verb_value){"created", .seconds = t->created_s};
    *out++ = (struct verb_value){"expires", .seconds = t->expires_s, .none = t->expires_s == 0};
    *out = (struct verb_value){"domain_moves", .flag = dir_token_may_move(t),
                               .hidden = t->role <= PB__TOKEN_ROLE__TOKEN_PROVIDER ? 0 : FORM_LINES};
    return OK;
}
