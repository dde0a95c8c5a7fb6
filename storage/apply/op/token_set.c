/* OpTokenSet: adds a token, removes one, or does both; or it suspends a token, or makes it independent. Adding a token
 * also deletes some that have ended. ERR_INVAL, ERR_NOTFOUND, ERR_PERM, ERR_EXISTS, ERR_LIMIT. */
#include "storage/apply/context/op.h"
#include "storage/directory/renamed.h"
#include "storage/directory/token_creator.h"

#define EXPIRED_MAX 8
#define TOKEN_SET_FIELD_DISTRUST 5

struct token_set_plan {
    Pb__Token made;
    const Pb__TokenState *maker; /* With the rights that are in effect. NULL: there is none. */
    Pb__Token *changed;
    Pb__Token *removed;
    struct dir_tokens expired;
    struct dir_tokens of_scope; /* those that make room there */
    struct dir_tokens of_mailbox;
};

static enum err maker_covers(const struct token_set_plan *p, const Pb__TokenState *state)
{
    if (p->maker != NULL && !dir_token_covers(p->maker, state)) {
        return ERR_PERM;
    }
    return OK;
}

/* Sessions and links give way to new ones, and a mailbox's grant does if the maker covers it. */
static enum err place_make_room(struct op_context *ox, const struct token_set_plan *p, struct dir_token_place place,
                                struct dir_tokens *out_ended)
{
    const Pb__TokenKind kind = p->made.kind;
    const bool at_user = place.role == PB__TOKEN_ROLE__TOKEN_USER;
    const Pb__TokenState *oldest = NULL;
    struct dir_tokens there;
    TRY(dir_tokens_at(&ox->store, kind, place, ox->arena, &there));
    for (size_t i = 0; i < there.n; i++) {
        Pb__TokenState *state = NULL;
        TRY(store_optional(dir_token_state(&ox->store, there.list[i], op_wall_s(ox), ox->arena, &state)));
        const bool replaced =
            kind == PB__TOKEN_KIND__TOKEN_GRANT && strcmp(there.list[i]->mailbox, p->made.mailbox) == 0;
        if (state != NULL && replaced) {
            TRY(maker_covers(p, state));
        }
        if (state == NULL || replaced) {
            out_ended->list[out_ended->n++] = there.list[i];
        } else if (oldest == NULL || there.list[i]->created_s < oldest->token->created_s) {
            oldest = state;
        }
    }
    const size_t staying = there.n - out_ended->n;
    if (oldest == NULL || (staying < DIR_TOKENS_MAX && (!at_user || staying < DIR_USER_TOKENS_MAX))) {
        return OK;
    }
    if (kind == PB__TOKEN_KIND__TOKEN_BEARER || kind == PB__TOKEN_KIND__TOKEN_GRANT) {
        return ERR_LIMIT;
    }
    out_ended->list[out_ended->n++] = oldest->token;
    return OK;
}

/* The mailbox must lie in the scope: others who can set its password have no say there. */
static enum err grant_check(struct op_context *ox, const Pb__TokenState *grant)
{
    Pb__Token user = PB__TOKEN__INIT;
    Pb__TokenState *state;
    struct dir_token_epoch epoch;
    if (grant->mailbox == NULL || grant->token->role == PB__TOKEN_ROLE__TOKEN_USER) {
        return ERR_INVAL;
    }
    user.role = PB__TOKEN_ROLE__TOKEN_USER;
    user.scope = grant->token->mailbox;
    TRY(dir_token_look_up(&ox->store, &user, ox->arena, &state, &epoch));
    if (!dir_token_covers(grant, state)) {
        return ERR_INVAL;
    }
    return OK;
}

/* A maker without a mailbox passes its own on, or a thief would keep a token by making it with another. */
static uint64_t maker_account(const Pb__TokenState *maker)
{
    if (maker == NULL) {
        return 0;
    }
    if (maker->mailbox == NULL) {
        return maker->token->maker_account;
    }
    return maker->mailbox->account;
}

/* Records whom the new token belongs to: the person behind its maker, or else nobody. */
static enum err creator_assign(struct op_context *ox, const Pb__TokenState *maker, Pb__Token *io)
{
    const Pb__Token *origin;
    io->maker_account = 0;
    io->creator = (char *)(uintptr_t)protobuf_c_empty_string;
    io->creator_role = PB__TOKEN_ROLE__TOKEN_NO_ROLE;
    io->independent = maker == NULL;
    io->distrusted = false;
    if (maker == NULL) {
        return OK;
    }
    if (maker->mailbox != NULL) {
        Pb__Token *grant = maker->token;
        if (grant->parent != 0) {
            TRY(dir_token_get(&ox->store, grant->parent, ox->arena, &grant));
        }
        io->maker_account = maker->mailbox->account;
        io->creator = maker->token->mailbox;
        io->creator_role = grant->role;
    } else if (maker->creator != NULL) {
        io->maker_account = maker->creator->id;
        io->creator = maker->creator->address;
        io->creator_role = maker->creator->role;
    } else {
        TRY(dir_token_origin(&ox->store, maker->token, ox->arena, &origin));
        io->independent = origin->independent;
    }
    return OK;
}

static enum err token_names_check(struct op_context *ox, const Pb__OpTokenSet *req, struct token_set_plan *p)
{
    Pb__TokenState *state;
    struct dir_token_epoch today;
    TRY(dir_token_look_up(&ox->store, &p->made, ox->arena, &state, &today));
    p->made.epoch = today.epoch;
    if (ox->head.level >= LEVEL_SECURE_ACCOUNT) {
        p->made.resumed_ms = today.resumed_ms;
    }
    if (ox->head.level >= LEVEL_TOKEN_CREATORS && !req->restores) {
        TRY(creator_assign(ox, p->maker, &p->made));
    } else if (ox->head.level >= LEVEL_SECURE_ACCOUNT && !req->restores) {
        p->made.maker_account = maker_account(p->maker);
    }
    if (req->account != 0 && (state->mailbox == NULL || state->mailbox->account != req->account)) {
        return ERR_NOTFOUND;
    }
    TRY(maker_covers(p, state));
    if (p->made.kind == PB__TOKEN_KIND__TOKEN_GRANT) {
        return grant_check(ox, state);
    }
    if (p->made.digest.len != DIR_TOKEN_DIGEST_BYTES ||
        (p->made.kind == PB__TOKEN_KIND__TOKEN_BEARER && state->mailbox != NULL)) {
        return ERR_INVAL;
    }
    return OK;
}

static enum err token_add_prepare(struct op_context *ox, const Pb__OpTokenSet *req, struct token_set_plan *p)
{
    Pb__Token *taken = NULL;
    if (!dir_token_well_formed(req->add) || pb__token__get_packed_size(req->add) > DIR_TOKEN_BYTES_MAX) {
        return ERR_INVAL;
    }
    p->made = *req->add;
    if (!req->restores) {
        p->made.created_s = op_wall_s(ox);
    }
    if (p->maker != NULL && p->maker->token->no_domain_moves && ox->head.level >= LEVEL_DOMAIN_MOVES) {
        p->made.no_domain_moves = true;
    }
    if (p->maker != NULL && !dir_token_may_move(p->maker->token) && ox->head.level >= LEVEL_EXPLICIT_MOVES) {
        p->made.domain_moves = false;
    }
    TRY(token_names_check(ox, req, p));
    TRY(store_optional(dir_token_get(&ox->store, p->made.id, ox->arena, &taken)));
    if (taken != NULL) {
        return ERR_EXISTS;
    }
    TRY(place_make_room(ox, p, dir_token_scope(&p->made), &p->of_scope));
    if (p->made.mailbox[0] != '\0') {
        TRY(place_make_room(ox, p, dir_token_mailbox(&p->made), &p->of_mailbox));
    }
    return dir_tokens_expired(&ox->store, op_wall_s(ox), EXPIRED_MAX, ox->arena, &p->expired);
}

/* ERR_PERM: the maker has ended, or is suspended. */
static enum err token_maker_find(struct op_context *ox, uint64_t id, const Pb__TokenState **out)
{
    Pb__TokenState *state = NULL;
    TRY(store_optional(dir_token_state_by_id(&ox->store, id, op_wall_s(ox), ox->arena, &state)));
    if (state != NULL && ox->head.level >= LEVEL_TOKEN_CREATORS) {
        TRY(dir_token_creator_limit(&ox->store, op_wall_s(ox), ox->arena, state));
    }
    if (state == NULL || state->suspension != PB__TOKEN_SUSPENSION__TOKEN_NOT_SUSPENDED) {
        return ERR_PERM;
    }
    *out = dir_token_effective(state);
    return OK;
}

static enum err token_change_prepare(struct op_context *ox, const Pb__OpTokenSet *req, struct token_set_plan *p)
{
    const uint64_t id = req->detach != 0 ? req->detach : req->distrust;
    Pb__TokenState *state;
    if (req->add != NULL || req->remove != 0 || (req->detach != 0 && req->distrust != 0)) {
        return ERR_INVAL;
    }
    TRY(dir_token_state_by_id(&ox->store, id, op_wall_s(ox), ox->arena, &state));
    if (state->token->kind != PB__TOKEN_KIND__TOKEN_BEARER) {
        return ERR_NOTFOUND;
    }
    TRY(maker_covers(p, state));
    p->changed = state->token;
    if (req->detach != 0) {
        return creator_assign(ox, NULL, p->changed);
    }
    p->changed->distrusted = p->changed->maker_account != 0;
    return OK;
}

static enum err token_set_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpTokenSet *req = request;
    struct token_set_plan *p = plan;
    const bool changes = (req->detach != 0 || req->distrust != 0) && ox->head.level >= LEVEL_TOKEN_CREATORS;
    if (req->add == NULL && req->remove == 0 && !changes) {
        return ERR_INVAL;
    }
    if (req->remove != 0) {
        TRY(dir_token_get(&ox->store, req->remove, ox->arena, &p->removed));
    }
    if (req->maker != 0) {
        TRY(token_maker_find(ox, req->maker, &p->maker));
    }
    if (changes) {
        return token_change_prepare(ox, req, p);
    }
    if (req->add == NULL) {
        return OK;
    }
    return token_add_prepare(ox, req, p);
}

/* Older tokens have only their creator's account id, and find the creator by the grant that is being changed. */
static enum err administrator_name_keep(struct op_context *ox, const Pb__Token *t)
{
    struct dir_name name;
    struct dir_account account;
    if (t->kind != PB__TOKEN_KIND__TOKEN_GRANT || ox->head.level < LEVEL_TOKEN_CREATORS) {
        return OK;
    }
    TRY(dir_name_parse(ox->arena, slice_str(t->mailbox), &name));
    TRY(store_required(dir_account_get(&ox->store, &name, &account)));
    return dir_renamed_put(&ox->store, account.account, &name);
}

static enum err tokens_drop(struct op_context *ox, const struct dir_tokens *tokens)
{
    for (size_t i = 0; i < tokens->n; i++) {
        TRY(dir_token_del(&ox->store, tokens->list[i]));
    }
    return OK;
}

static enum err token_set_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpTokenSet *req = request;
    const struct token_set_plan *p = plan;
    (void)result;
    ox->changed = true;
    if (p->changed != NULL) {
        return dir_token_put(&ox->store, p->changed);
    }
    if (p->removed != NULL) {
        TRY(administrator_name_keep(ox, p->removed));
        TRY(dir_token_del(&ox->store, p->removed));
    }
    if (req->add == NULL) {
        return OK;
    }
    TRY(tokens_drop(ox, &p->expired));
    TRY(tokens_drop(ox, &p->of_scope));
    TRY(tokens_drop(ox, &p->of_mailbox));
    TRY(administrator_name_keep(ox, &p->made));
    return dir_token_put(&ox->store, &p->made);
}

static uint8_t token_set_level(struct slice request)
{
    return op_highest_field(request) >= TOKEN_SET_FIELD_DISTRUST ? LEVEL_TOKEN_CREATORS : LEVEL_TOKENS;
}

STORAGE_OP(token_set) = {
    .method = METHOD_TOKEN_SET, /* not `grows`: people must be able to sign in to a full cluster */
    .level_of = token_set_level,
    .plan_bytes = sizeof(struct token_set_plan),
    .prepare = token_set_prepare,
    .commit = token_set_commit,
};
