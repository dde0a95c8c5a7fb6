/* A token that a person created has no more access than that person has now. Nothing is rewritten when the person's
 * rights change, because the limit is computed whenever the token is read. Only the person's shard knows whether the
 * person is disabled, so the reader must check that. */
#pragma once

#include "storage/directory/token_state.h"

/* Returns the stored token whose creator counts for `t`. That is the bearer token from which a sign-in link or a
 * session descends, or else `t` itself. */
MUST_CHECK enum err dir_token_origin(const struct store *s, const Pb__Token *t, struct arena *a, const Pb__Token **out);

/* Fills in `creator`, `suspension` and `narrowed`, in the arena. Call it only from LEVEL_TOKEN_CREATORS on. It skips a
 * token with a mailbox, which ends with that mailbox's grant. */
MUST_CHECK enum err dir_token_creator_limit(const struct store *s, int64_t now_s, struct arena *a, Pb__TokenState *io);

/* Sets `suspension` or `narrowed` if the token has rights that its creator lacks. `grant` is NULL if the creator is no
 * administrator. */
MUST_CHECK enum err dir_token_narrow(const Pb__TokenState *grant, uint64_t creator, struct arena *a,
                                     Pb__TokenState *io);

/* Returns the state with the rights that are in effect. */
static inline const Pb__TokenState *dir_token_effective(const Pb__TokenState *state)
{
    return state->narrowed != NULL ? state->narrowed : state;
}

/* The person whose access restrictions bind a token. `account` is NULL if there is no such person. */
struct dir_token_person {
    const Pb__TokenAccount *account;
    const char *address;
};

/* Returns the token's creator, or else the user who has signed in. If an administrator has signed in as a user, the
 * person is the administrator. */
struct dir_token_person dir_token_person(const Pb__TokenState *state);

/* Sets *out to whether the cluster's level limits tokens to their creators' rights. */
MUST_CHECK enum err dir_token_creators_count(const struct store *s, bool *out);
