#include "storage/directory/token_state.h"

#include "proto/message/mail_address.h"
#include "storage/directory/access_settings.h"
#include "storage/directory/tenants.h"

/* What a domain's names belong to. Generations only rise, so their sum changes whenever one of them does. */
struct owner {
    struct dir_tenant tenant; /* all 0: none */
    uint64_t generation;
};

static enum err owner_get(const struct store *s, const char *name, struct owner *out)
{
    struct dir_domain row;
    const struct slice domain = slice_str(mail_address_domain(name));
    if (domain.n > DIR_DOMAIN_BYTES_MAX) {
        return ERR_INVAL;
    }
    TRY(dir_domain_get(s, domain, &row));
    *out = (struct owner){.generation = row.generation};
    if (row.tenant == 0) {
        return OK;
    }
    return store_required(dir_tenant_get(s, row.tenant, &out->tenant));
}

static enum err token_user_get(const struct store *s, const char *address, struct arena *a, struct owner *out_owner,
                               Pb__TokenAccount **out)
{
    struct dir_name name;
    struct dir_account account;
    TRY(dir_name_parse(a, slice_str(address), &name));
    const char *stored = dir_name_text(a, &name);
    Pb__TokenAccount *user = arena_alloc(a, sizeof(*user));
    if (stored == NULL || user == NULL) {
        return ERR_NOMEM;
    }
    if (strcmp(stored, address) != 0) {
        return ERR_INVAL;
    }
    TRY(dir_account_get(s, &name, &account));
    TRY(owner_get(s, address, out_owner));
    uint32_t denied_protocols;
    bool has_networks;
    TRY(dir_access_summary(s, stored, &denied_protocols, &has_networks));
    pb__token_account__init(user);
    user->console_denied = (denied_protocols & LOGIN_CONSOLE) != 0;
    user->restricted = has_networks || user->console_denied;
    user->account = account.account.v;
    user->shard = account.shard.v;
    user->suspended = out_owner->tenant.suspended;
    *out = user;
    return OK;
}

enum err dir_token_account(const struct store *s, const char *address, struct arena *a, Pb__TokenAccount **out)
{
    struct owner owner;
    return token_user_get(s, address, a, &owner, out);
}

static enum err scope_look_up(const struct store *s, struct arena *a, Pb__TokenState *io, struct owner *out)
{
    const Pb__Token *t = io->token;
    *out = (struct owner){.generation = 0};
    if (t->role == PB__TOKEN_ROLE__TOKEN_USER) {
        return token_user_get(s, t->scope, a, out, &io->user);
    }
    if (t->role == PB__TOKEN_ROLE__TOKEN_DOMAIN && mail_address_has_at(slice_str(t->scope))) {
        return ERR_INVAL;
    }
    if (t->role == PB__TOKEN_ROLE__TOKEN_DOMAIN) {
        return owner_get(s, t->scope, out);
    }
    if (t->role == PB__TOKEN_ROLE__TOKEN_TENANT) {
        return dir_tenant_find(s, slice_str(t->scope), &out->tenant);
    }
    return OK;
}

enum err dir_token_look_up(const struct store *s, Pb__Token *t, struct arena *a, Pb__TokenState **out,
                           struct dir_token_epoch *out_epoch)
{
    struct dir_serials serials;
    struct owner of_scope;
    struct owner of_mailbox = {.generation = 0};
    Pb__TokenState *state = arena_alloc(a, sizeof(*state));
    TRY_ALLOC(state);
    pb__token_state__init(state);
    state->token = t;
    TRY(scope_look_up(s, a, state, &of_scope));
    if (t->mailbox[0] != '\0') {
        TRY(token_user_get(s, t->mailbox, a, &of_mailbox, &state->mailbox));
    }
    state->tenant = arena_slice_str(a, slice_str(of_scope.tenant.name));
    TRY_ALLOC(state->tenant);
    TRY(dir_serials_get(s, &serials));
    state->serial = serials.last;
    state->tenant_id = of_scope.tenant.id;
    state->suspended = of_scope.tenant.suspended;
    *out = state;
    *out_epoch = (struct dir_token_epoch){.epoch = of_scope.generation + of_mailbox.generation};
    if (t->kind != PB__TOKEN_KIND__TOKEN_GRANT) {
        out_epoch->resumed_ms = of_mailbox.tenant.resumed_ms;
    }
    return OK;
}

static enum err token_own_state(const struct store *s, Pb__Token *t, int64_t now_s, struct arena *a,
                                Pb__TokenState **out)
{
    Pb__TokenState *state;
    struct dir_token_epoch today;
    TRY(dir_token_look_up(s, t, a, &state, &today));
    if (today.epoch != t->epoch || today.resumed_ms != t->resumed_ms || (t->expires_s != 0 && t->expires_s <= now_s)) {
        return ERR_NOTFOUND;
    }
    *out = state;
    return OK;
}

enum err dir_token_state(const struct store *s, Pb__Token *t, int64_t now_s, struct arena *a, Pb__TokenState **out)
{
    Pb__TokenState *state;
    TRY(token_own_state(s, t, now_s, a, &state));
    if (t->parent != 0) {
        Pb__Token *parent;
        Pb__TokenState *parent_state;
        TRY(dir_token_get(s, t->parent, a, &parent));
        TRY(token_own_state(s, parent, now_s, a, &parent_state));
    }
    *out = state;
    return OK;
}

enum err dir_token_state_by_id(const struct store *s, uint64_t id, int64_t now_s, struct arena *a, Pb__TokenState **out)
{
    Pb__Token *t;
    TRY(dir_token_get(s, id, a, &t));
    return dir_token_state(s, t, now_s, a, out);
}

bool dir_token_covers(const Pb__TokenState *outer, const Pb__TokenState *inner)
{
    const Pb__Token *own = outer->token;
    if (own->role < PB__TOKEN_ROLE__TOKEN_OPERATOR || own->role > inner->token->role) {
        return false;
    }
    if (own->role == PB__TOKEN_ROLE__TOKEN_USER) {
        return strcmp(own->scope, inner->token->scope) == 0;
    }
    if (own->role == PB__TOKEN_ROLE__TOKEN_DOMAIN) {
        return strcmp(own->scope, mail_address_domain(inner->token->scope)) == 0;
    }
    return own->role != PB__TOKEN_ROLE__TOKEN_TENANT || (outer->tenant_id != 0 && outer->tenant_id == inner->tenant_id);
}

/* --- renames --- */

/* Only the user's part of the epoch is replaced, so a token that has ended stays so. */
static enum err token_follow(const struct store *s, Pb__Token *t, char *to, const struct owner *before,
                             const struct owner *after)
{
    if (before->tenant.id != after->tenant.id ||
        (t->role == PB__TOKEN_ROLE__TOKEN_DOMAIN && strcmp(t->scope, mail_address_domain(to)) != 0)) {
        return OK;
    }
    if (t->kind == PB__TOKEN_KIND__TOKEN_BEARER) {
        t->scope = to;
    } else if (t->kind == PB__TOKEN_KIND__TOKEN_GRANT) {
        t->mailbox = to;
    } else {
        return OK;
    }
    t->epoch += after->generation - before->generation;
    return dir_token_put(s, t);
}

enum err dir_tokens_rename(const struct store *s, struct arena *a, const char *from, char *to)
{
    const struct dir_token_place place = {PB__TOKEN_ROLE__TOKEN_USER, slice_str(from)};
    struct owner before;
    struct owner after;
    TRY(store_required(owner_get(s, from, &before)));
    TRY(store_required(owner_get(s, to, &after)));
    for (Pb__TokenKind kind = PB__TOKEN_KIND__TOKEN_BEARER; kind <= PB__TOKEN_KIND__TOKEN_GRANT; kind++) {
        struct dir_tokens found;
        TRY(dir_tokens_at(s, kind, place, a, &found));
        for (size_t i = 0; i < found.n; i++) {
            TRY(dir_token_del(s, found.list[i]));
            TRY(token_follow(s, found.list[i], to, &before, &after));
        }
    }
    return OK;
}

bool dir_token_may_move(const Pb__Token *t)
{
    return !t->no_domain_moves && (t->role == PB__TOKEN_ROLE__TOKEN_OPERATOR ||
                                   (t->role == PB__TOKEN_ROLE__TOKEN_PROVIDER && t->domain_moves));
}
