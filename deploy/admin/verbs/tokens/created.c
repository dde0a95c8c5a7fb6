#include "deploy/admin/verbs/tokens/created.h"

#include <inttypes.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "storage/directory/token_creator.h"
#include "storage/mailbox/pb.h"

#define SUSPEND_PASSES_MAX 16

typedef enum err (*created_visit)(struct verb *v, const Pb__TokenState *state, void *user);

/* Visits the bearer tokens that the account has created, whatever the caller's scope. */
static enum err created_walk(struct verb *v, uint64_t creator, created_visit visit, void *user)
{
    Pb__ReadTokens req = PB__READ_TOKENS__INIT;
    SCOPED_BUF(cursor, VERB_CURSOR_BYTES);
    VERB_OWN_ARENA(v);
    req.kind = PB__TOKEN_KIND__TOKEN_BEARER;
    req.role = PB__TOKEN_ROLE__TOKEN_OPERATOR;
    req.creator = creator;
    do {
        const Pb__ReadTokensResult *r;
        req.after = pb_bytes(buf_slice(&cursor));
        TRY(verb_tokens_read(v, &req, &r));
        for (size_t i = 0; i < r->n_tokens; i++) {
            if (r->tokens[i]->token->maker_account == creator) { /* An older node ignores the filter. */
                TRY(visit(v, r->tokens[i], user));
            }
        }
        buf_reset(&cursor);
        TRY(buf_append_slice(&cursor, pb_slice(r->next)));
        arena_reset(&v->arena);
    } while (cursor.len > 0);
    return OK;
}

/* --- suspending --- */

static enum err created_suspend(struct verb *v, const Pb__TokenState *state, void *count)
{
    const Pb__Token *t = state->token;
    Pb__Token after = *t;
    Pb__OpTokenSet op = PB__OP_TOKEN_SET__INIT;
    if (t->distrusted) {
        return OK;
    }
    ++*(size_t *)count;
    if (state->creator == NULL) { /* The cluster's level is too low for a suspension. */
        verb_token_audit(v, verb_token_login(&v->arena, t), t, NULL);
        return store_optional(verb_token_remove(v, t->id));
    }
    after.distrusted = true;
    op.distrust = t->id;
    verb_token_audit(v, verb_token_login(&v->arena, t), t, &after);
    return store_optional(verb_directory_call(v, rpc_token_set(&op)));
}

/* A token may create another one while a pass is under way, so the passes repeat until one finds nothing. */
enum err verb_tokens_suspend_created(struct verb *v, struct account_id creator, size_t *io_count)
{
    for (unsigned pass = 0; pass < SUSPEND_PASSES_MAX; pass++) {
        size_t found = 0;
        TRY(created_walk(v, creator.v, created_suspend, &found));
        if (found == 0) {
            return OK;
        }
        *io_count += found;
    }
    return ERR_LOCKED;
}

/* --- warnings --- */

/* Returns whether the token works as far as the directory knows, and the caller may know of it. */
static bool created_is_in_use(const struct verb *v, const Pb__TokenState *state)
{
    return state->creator != NULL && state->suspension == PB__TOKEN_SUSPENSION__TOKEN_NOT_SUSPENDED &&
           verb_token_covered(v, dir_token_effective(state));
}

static const char *token_title(struct verb *v, const Pb__Token *t)
{
    const char *title = arena_printf(&v->arena, "%s (%016" PRIx64 ")", t->name, t->id);
    if (title != NULL) {
        return title;
    }
    return t->name;
}

static void suspension_warn(struct verb *v, const char *user, const Pb__Token *t)
{
    verb_warn_token(v, user, t->id,
                    CODED("token.suspends name",
                          "the token %s, which this user created, stops working; to keep it, make it independent"),
                    token_title(v, t));
}

/* A token for the creator's own mailbox needs no role. */
static enum err role_end_visit(struct verb *v, const Pb__TokenState *state, void *user)
{
    if (created_is_in_use(v, state) && strcmp(state->token->scope, user) != 0) {
        suspension_warn(v, user, state->token);
    }
    return OK;
}

/* Visits the tokens that an administrator has created. Other users are skipped, because their tokens work only for
 * their own mailbox. */
static enum err administrators_tokens_walk(struct verb *v, const char *user, created_visit visit)
{
    const Pb__TokenState *grant;
    VERB_OWN_ARENA(v);
    TRY(verb_grant_find(v, user, &grant));
    if (grant == NULL) {
        return OK;
    }
    return created_walk(v, grant->mailbox->account, visit, (void *)(uintptr_t)user);
}

static void unlisted_warn(struct verb *v, const char *user, enum err e)
{
    if (e != OK) {
        verb_warn_on(v, user, CODED("token.unread", "the affected tokens could not be read; check the list of tokens"));
    }
}

void verb_tokens_role_end_warn(struct verb *v, const char *user)
{
    unlisted_warn(v, user, administrators_tokens_walk(v, user, role_end_visit));
}

static enum err mailbox_token_visit(struct verb *v, const Pb__TokenState *state, void *user)
{
    const Pb__Token *t = state->token;
    (void)user;
    verb_warn_token(v, t->scope, t->id,
                    CODED("token.mailbox name", "the token %s for this user's mailbox stops working"),
                    token_title(v, t));
    return OK;
}

void verb_tokens_user_end_warn(struct verb *v, const char *user)
{
    const struct verb_tokens_query query = {PB__TOKEN_KIND__TOKEN_BEARER, ROLE_USER, user};
    VERB_OWN_ARENA(v);
    verb_tokens_role_end_warn(v, user);
    unlisted_warn(v, user, verb_tokens_visit(v, query, mailbox_token_visit, NULL));
}

static enum err role_change_visit(struct verb *v, const Pb__TokenState *state, void *user)
{
    const Pb__Token *t = state->token;
    if (state->suspension == PB__TOKEN_SUSPENSION__TOKEN_CREATOR_LACKS_ROLE && verb_token_covered(v, state)) {
        suspension_warn(v, user, t);
    } else if (state->narrowed != NULL && created_is_in_use(v, state)) {
        verb_warn_on(
            v, user,
            CODED("token.narrows name", "the token %s, which this user created, is limited to the user's new rights"),
            token_title(v, t));
    }
    return OK;
}

static enum err role_return_visit(struct verb *v, const Pb__TokenState *state, void *user)
{
    if (created_is_in_use(v, state) && strcmp(state->token->scope, user) != 0) {
        verb_warn_on(v, user, CODED("token.returns name", "the token %s, which this user created, works again"),
                     token_title(v, state->token));
    }
    return OK;
}

void verb_tokens_role_change_warn(struct verb *v, const char *user, bool had_role)
{
    unlisted_warn(v, user, administrators_tokens_walk(v, user, had_role ? role_change_visit : role_return_visit));
}
