/* Reads and writes the API's tokens, sign-in links, sessions and grants (proto/schema/token.proto). Results lie in the
 * arena. Only the functions that say so look at the caller's rights. */
#pragma once

#include "deploy/admin/verbs/tokens/bearer.h"
#include "deploy/admin/verbs/verb.h"
#include "frontend/auth/credentials_token.h"

/* The codes that verb_token_verify leaves in the verb if it refuses a token because of the token's creator. */
#define VERB_TOKEN_SUSPENDED "token_suspended"
#define VERB_TOKEN_RESTRICTED "token_restricted"

enum verb_role verb_token_role(const Pb__Token *t);
/* Who acts by it, for the audit log: "token:NAME", a mailbox, or "link:" and the sign-in link's maker. NULL without
 * memory. */
const char *verb_token_login(struct arena *a, const Pb__Token *t);
/* Returns the address of the person whose access restrictions bind the token, or "". */
const char *verb_token_person(const Pb__TokenState *state);
/* Whether its role and its scope lie within the caller's. */
bool verb_token_covered(const struct verb *v, const Pb__TokenState *state);
/* Returns whether the token's networks include this IP address. */
bool verb_token_allows_client(const Pb__Token *t, const char *client);
/* Whether it is of this kind, has the secret, and counts from this client's address. */
bool verb_token_matches(const Pb__Token *t, Pb__TokenKind kind, struct slice secret, const char *client);
/* Whether the user is enabled, and has had no new password since the version that a token names. */
bool verb_token_user_counts(const Pb__ReadAccountResult *user, uint64_t version);

/* Sends the request as it is. A cluster that does not support tokens has none. */
MUST_CHECK enum err verb_tokens_read(struct verb *v, const Pb__ReadTokens *req, const Pb__ReadTokensResult **out);
/* Finds the token that the parameter `id` names. ERR_NOTFOUND, also if the caller does not cover it. */
MUST_CHECK enum err verb_token_named(struct verb *v, Pb__TokenKind kind, const Pb__TokenState **out);
/* Sets *out to the reason why the token is suspended, if it is. This costs a call if the token has a creator. */
MUST_CHECK enum err verb_token_suspension(struct verb *v, const Pb__TokenState *state, Pb__TokenSuspension *out);

/* Finds the token of this kind that has the secret, and is valid from this client's address. *out has only the rights
 * that the token's creator also has. ERR_AUTH. */
MUST_CHECK enum err verb_token_verify(struct verb *v, Pb__TokenKind kind, struct slice secret, const char *client,
                                      const Pb__TokenState **out);
/* ERR_AUTH: the token is suspended, or its user is disabled, is suspended or has a password that is newer than the
 * token. This costs a call for each user that the token names. */
MUST_CHECK enum err verb_token_users_check(struct verb *v, const Pb__TokenState *state);
/* As verb_token_user_counts, for a user who is read first. ERR_AUTH. */
MUST_CHECK enum err verb_token_user_check(struct verb *v, const Pb__TokenAccount *user, uint64_t version);
/* The user whose password an invitation or a reset link sets. */
struct verb_link_user {
    const char *address;
    uint64_t tenant;
    enum verb_role role;
};
/* Checks the bearer token or the grant with which such a link was created. `id` is not 0. ERR_AUTH: it has ended, is
 * suspended, may not change that user, or cannot be used from any network. The network of the link's holder does not
 * count, because the holder is another person than the creator. */
MUST_CHECK enum err verb_token_parent_check(struct verb *v, uint64_t id, struct verb_link_user user);
/* A user's first token of this kind, by the stored address. *out is NULL if there is none. */
MUST_CHECK enum err verb_token_find_of_user(struct verb *v, Pb__TokenKind kind, const char *address,
                                            const Pb__TokenState **out);
/* The same for the grant, of which a user has one at most. */
MUST_CHECK enum err verb_grant_find(struct verb *v, const char *address, const Pb__TokenState **out);

/* Visits one page of those that the caller covers, by the verb's VERB_PAGE_PARAMS. user: NULL, or a stored address in
 * the caller's scope. Resets the arena. */
typedef enum err (*verb_token_visit)(struct verb *v, const Pb__TokenState *state);
MUST_CHECK enum err verb_tokens_page(struct verb *v, Pb__TokenKind kind, const char *user, verb_token_visit visit);

/* Visits all of a kind that the caller covers, within a role and its scope. Resets the arena. */
struct verb_tokens_query {
    Pb__TokenKind kind;
    enum verb_role role;
    const char *scope; /* NULL if the role has none; it lies outside the arena */
};
MUST_CHECK enum err verb_tokens_visit(struct verb *v, struct verb_tokens_query query,
                                      enum err (*visit)(struct verb *v, const Pb__TokenState *state, void *user),
                                      void *user);

/* Gives op->add its id and its secret, and writes it. */
MUST_CHECK enum err verb_token_add(struct verb *v, const Pb__OpTokenSet *op, struct token_secret *out);
MUST_CHECK enum err verb_token_remove(struct verb *v, uint64_t id);
/* Removes the one that the parameter `id` names, with a line in the audit log. ERR_NOTFOUND, also if the caller does
 * not cover it. */
MUST_CHECK enum err verb_token_revoke(struct verb *v, Pb__TokenKind kind);

/* Words for the audit log, which the token's scope may read. Either of the two may be NULL. */
void verb_token_audit(struct verb *v, const char *subject, const Pb__Token *before, const Pb__Token *after);
/* As verb_token_audit, with states that the caller has worded. */
void verb_token_audit_states(struct verb *v, const char *subject, const Pb__Token *t, const char *before,
                             const char *after);
