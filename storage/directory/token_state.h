/* Whether a token counts, and what it covers. Tokens are deleted with their scope or mailbox. A domain that gets
 * another owner may have too many for that, so each token has the epoch of its names, and counts only while that is the
 * same. */
#pragma once

#include "storage/directory/tokens.h"

/* As in a Token, which counts only while both are the same. */
struct dir_token_epoch {
    uint64_t epoch;
    uint64_t resumed_ms;
};

/* Looks the token's names up, and gives their epoch of today. In the arena. ERR_NOTFOUND: one is not there. ERR_INVAL:
 * it is not spelled as the directory stores it. */
MUST_CHECK enum err dir_token_look_up(const struct store *s, Pb__Token *t, struct arena *a, Pb__TokenState **out,
                                      struct dir_token_epoch *out_epoch);
/* Looks up a user by the stored address, in the arena. ERR_NOTFOUND. */
MUST_CHECK enum err dir_token_account(const struct store *s, const char *address, struct arena *a,
                                      Pb__TokenAccount **out);
/* The state of a stored token. ERR_NOTFOUND: it has ended, or its parent has. */
MUST_CHECK enum err dir_token_state(const struct store *s, Pb__Token *t, int64_t now_s, struct arena *a,
                                    Pb__TokenState **out);
MUST_CHECK enum err dir_token_state_by_id(const struct store *s, uint64_t id, int64_t now_s, struct arena *a,
                                          Pb__TokenState **out);
/* Whether the role and the scope of `inner` lie within those of `outer`. */
bool dir_token_covers(const Pb__TokenState *outer, const Pb__TokenState *inner);

/* After a user's rename. Bearer tokens and the grant follow, unless the user has left the tenant or the grant's domain.
 * All else ends. */
MUST_CHECK enum err dir_tokens_rename(const struct store *s, struct arena *a, const char *from, char *to);

/* Returns whether the token may move domains and accounts to another owner. An operator may unless the right was
 * denied, and a provider only if it was granted. */
bool dir_token_may_move(const Pb__Token *t);
