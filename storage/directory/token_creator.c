#include "storage/directory/token_creator.h"

#include "proto/base/networks.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "storage/directory/cluster.h"
#include "storage/directory/renamed.h"

#define NETWORK_WHY_BYTES_MAX 1024

enum err dir_token_creators_count(const struct store *s, bool *out)
{
    struct dir_cluster cluster;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    TRY(dir_cluster_get(s, &arena, &cluster));
    *out = cluster.level >= LEVEL_TOKEN_CREATORS;
    return OK;
}

struct dir_token_person dir_token_person(const Pb__TokenState *state)
{
    if (state->creator != NULL) {
        return (struct dir_token_person){state->creator->account, state->creator->address};
    }
    if (state->user != NULL && state->token->maker_account == state->user->account) {
        return (struct dir_token_person){state->user, state->token->scope};
    }
    return (struct dir_token_person){state->mailbox, state->token->mailbox};
}

/* --- the rights that a token and a grant have in common --- */

/* Appends each network of `inner` that lies within `outer`, with a comma before it. */
static enum err networks_append_within(const char *inner, const char *outer, struct arena *a, struct buf *out)
{
    struct networks all;
    struct networks one;
    SCOPED_BUF(why, NETWORK_WHY_BYTES_MAX);
    if (networks_parse(outer, &all, &why) != OK) {
        return OK;
    }
    for (struct slice rest = slice_str(inner); rest.n > 0;) {
        const char *network = arena_slice_str(a, piece_take(&rest, ','));
        TRY_ALLOC(network);
        if (networks_parse(network, &one, &why) == OK && one.n > 0 && networks_within(&one, &all)) {
            TRY(buf_printf(out, ",%s", network));
        }
    }
    return OK;
}

/* Reduces the networks of `io` to those that the grant also has. ERR_NOTFOUND: they have none in common. */
static enum err token_networks_narrow(const Pb__Token *grant, struct arena *a, Pb__Token *io)
{
    SCOPED_BUF(common, SIZE_MAX / 2);
    if (grant->networks[0] == '\0' || strcmp(grant->networks, io->networks) == 0) {
        return OK;
    }
    if (io->networks[0] == '\0') {
        io->networks = grant->networks;
        return OK;
    }
    TRY(networks_append_within(io->networks, grant->networks, a, &common));
    if (common.len == strlen(io->networks) + 1) {
        return OK;
    }
    TRY(networks_append_within(grant->networks, io->networks, a, &common));
    if (common.len == 0) {
        return ERR_NOTFOUND;
    }
    io->networks = arena_slice_str(a, slice_sub(buf_slice(&common), 1, common.len));
    TRY_ALLOC(io->networks);
    return OK;
}

/* A time of 0 means never. */
static int64_t earlier_end_s(int64_t x_s, int64_t y_s)
{
    return x_s == 0 || (y_s != 0 && y_s < x_s) ? y_s : x_s;
}

/* Scopes either nest or are disjoint. ERR_NOTFOUND: the token and the grant have no access in common. */
static enum err token_rights_narrow(const Pb__TokenState *grant, struct arena *a, Pb__TokenState *io)
{
    const Pb__Token *limit = grant->token;
    Pb__Token *t = io->token;
    const bool moves = dir_token_may_move(t) && dir_token_may_move(limit);
    if (!dir_token_covers(grant, io)) {
        if (!dir_token_covers(io, grant)) {
            return ERR_NOTFOUND;
        }
        t->role = limit->role;
        t->scope = limit->scope;
        io->tenant = grant->tenant;
        io->tenant_id = grant->tenant_id;
        io->suspended = grant->suspended;
    }
    t->read_only = t->read_only || limit->read_only;
    t->no_domain_moves = !moves && t->role <= PB__TOKEN_ROLE__TOKEN_PROVIDER;
    t->domain_moves = moves && t->role == PB__TOKEN_ROLE__TOKEN_PROVIDER;
    t->until_s = earlier_end_s(t->until_s, limit->until_s);
    t->expires_s = earlier_end_s(t->expires_s, limit->until_s);
    return token_networks_narrow(limit, a, t);
}

static bool token_rights_are_same(const Pb__Token *x, const Pb__Token *y)
{
    return x->role == y->role && !x->read_only == !y->read_only && dir_token_may_move(x) == dir_token_may_move(y) &&
           x->until_s == y->until_s && strcmp(x->networks, y->networks) == 0;
}

enum err dir_token_narrow(const Pb__TokenState *grant, uint64_t creator, struct arena *a, Pb__TokenState *io)
{
    if (grant == NULL) {
        if (io->user == NULL || io->user->account != creator) {
            io->suspension = PB__TOKEN_SUSPENSION__TOKEN_CREATOR_LACKS_ROLE;
        }
        return OK;
    }
    Pb__Token token = *io->token;
    Pb__TokenState state = *io;
    state.token = &token;
    const enum err e = token_rights_narrow(grant, a, &state);
    if (e == ERR_NOTFOUND) {
        io->suspension = PB__TOKEN_SUSPENSION__TOKEN_CREATOR_LACKS_ROLE;
        return OK;
    }
    TRY(e);
    if (token_rights_are_same(&token, io->token)) {
        return OK;
    }
    token.digest.len = 0;
    state.token = arena_dup(a, &token, sizeof(token));
    TRY_ALLOC(state.token);
    io->narrowed = arena_dup(a, &state, sizeof(state));
    TRY_ALLOC(io->narrowed);
    return OK;
}

/* --- finding the creator --- */

/* Sets the creator's address if one of these grants is the creator's. */
static enum err creator_find_among(const struct store *s, const struct dir_tokens *grants, struct arena *a,
                                   Pb__TokenCreator *io)
{
    SCOPED_ARENA(scratch, SIZE_MAX / 2);
    for (size_t i = 0; i < grants->n && io->address[0] == '\0'; i++) {
        struct dir_name name;
        struct dir_account found = {.account = {0}};
        TRY(dir_name_parse(&scratch, slice_str(grants->list[i]->mailbox), &name));
        TRY(store_optional(dir_account_get(s, &name, &found)));
        if (found.account.v == io->id) {
            io->address = arena_strdup(a, grants->list[i]->mailbox);
            TRY_ALLOC(io->address);
        }
    }
    return OK;
}

/* A token from before LEVEL_TOKEN_CREATORS has only its creator's account id, and the directory is ordered by name. So
 * this searches the grants that would cover the token, and then a bounded number of others. A creator whom it misses
 * has a weaker role than the token, which is then suspended until that role is next set. */
static enum err creator_search(const struct store *s, const Pb__TokenState *state, struct arena *a,
                               Pb__TokenCreator *io)
{
    const struct dir_token_place places[] = {
        {PB__TOKEN_ROLE__TOKEN_DOMAIN, slice_str(mail_address_domain(state->token->scope))},
        {PB__TOKEN_ROLE__TOKEN_TENANT, slice_str(state->tenant)},
        {PB__TOKEN_ROLE__TOKEN_PROVIDER, slice_str("")},
        {PB__TOKEN_ROLE__TOKEN_OPERATOR, slice_str("")},
    };
    struct dir_tokens grants;
    SCOPED_ARENA(scratch, SIZE_MAX / 2);
    if (state->user != NULL && state->user->account == io->id) {
        io->address = state->token->scope;
    }
    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]) && io->address[0] == '\0'; i++) {
        TRY(dir_tokens_at(s, PB__TOKEN_KIND__TOKEN_GRANT, places[i], &scratch, &grants));
        TRY(creator_find_among(s, &grants, a, io));
    }
    if (io->address[0] != '\0') {
        return OK;
    }
    TRY(dir_tokens_first(s, PB__TOKEN_KIND__TOKEN_GRANT, &scratch, &grants));
    return creator_find_among(s, &grants, a, io);
}

/* Sets the creator's latest known address, which may belong to another account by now. */
static enum err creator_address_find(const struct store *s, const Pb__Token *origin, const Pb__TokenState *state,
                                     struct arena *a, Pb__TokenCreator *io)
{
    struct dir_name name = {.domain = {.n = 0}};
    TRY(store_optional(dir_renamed_get(s, (struct account_id){io->id}, a, &name)));
    io->address = name.domain.n > 0 ? dir_name_text(a, &name) : origin->creator;
    TRY_ALLOC(io->address);
    if (io->address[0] != '\0') {
        return OK;
    }
    return creator_search(s, state, a, io);
}

/* Sets the creator's account if it exists, and *out_grant if the creator is an administrator. */
static enum err creator_rights_find(const struct store *s, int64_t now_s, struct arena *a, Pb__TokenCreator *io,
                                    Pb__TokenState **out_grant)
{
    const struct dir_token_place place = {PB__TOKEN_ROLE__TOKEN_USER, slice_str(io->address)};
    Pb__TokenAccount *account = NULL;
    struct dir_tokens grants;
    if (io->address[0] != '\0') {
        TRY(store_optional(dir_token_account(s, io->address, a, &account)));
    }
    if (account == NULL || account->account != io->id) {
        return OK;
    }
    io->account = account;
    TRY(dir_tokens_at(s, PB__TOKEN_KIND__TOKEN_GRANT, place, a, &grants));
    for (size_t i = 0; i < grants.n && *out_grant == NULL; i++) {
        TRY(store_optional(dir_token_state(s, grants.list[i], now_s, a, out_grant)));
    }
    return OK;
}

enum err dir_token_origin(const struct store *s, const Pb__Token *t, struct arena *a, const Pb__Token **out)
{
    Pb__Token *parent = NULL;
    if (t->parent != 0 && t->mailbox[0] == '\0') {
        TRY(dir_token_get(s, t->parent, a, &parent));
    }
    *out = parent != NULL ? parent : t;
    return OK;
}

static Pb__TokenSuspension creator_suspension(const Pb__Token *origin, const Pb__TokenCreator *creator)
{
    if (origin->distrusted) {
        return PB__TOKEN_SUSPENSION__TOKEN_CREATOR_DISTRUSTED;
    }
    if (creator->account == NULL) {
        return creator->address[0] != '\0' ? PB__TOKEN_SUSPENSION__TOKEN_CREATOR_REMOVED
                                           : PB__TOKEN_SUSPENSION__TOKEN_CREATOR_LACKS_ROLE;
    }
    if (creator->account->suspended) {
        return PB__TOKEN_SUSPENSION__TOKEN_CREATOR_TENANT_SUSPENDED;
    }
    if (creator->account->console_denied) {
        return PB__TOKEN_SUSPENSION__TOKEN_CREATOR_RESTRICTED;
    }
    return PB__TOKEN_SUSPENSION__TOKEN_NOT_SUSPENDED;
}

enum err dir_token_creator_limit(const struct store *s, int64_t now_s, struct arena *a, Pb__TokenState *io)
{
    const Pb__Token *origin;
    Pb__TokenState *grant = NULL;
    Pb__TokenCreator creator = PB__TOKEN_CREATOR__INIT;
    TRY(dir_token_origin(s, io->token, a, &origin));
    if (io->mailbox != NULL || origin->maker_account == 0) {
        return OK;
    }
    creator.id = origin->maker_account;
    TRY(creator_address_find(s, origin, io, a, &creator));
    TRY(creator_rights_find(s, now_s, a, &creator, &grant));
    creator.role = grant != NULL ? grant->token->role : origin->creator_role;
    io->creator = arena_dup(a, &creator, sizeof(creator));
    TRY_ALLOC(io->creator);
    io->suspension = creator_suspension(origin, &creator);
    if (io->suspension != PB__TOKEN_SUSPENSION__TOKEN_NOT_SUSPENDED) {
        return OK;
    }
    return dir_token_narrow(grant, creator.id, a, io);
}
