/* Verifies an operator's token while no leader can (deploy/docs/adr/0020-api.md). */
#pragma once

#include "deploy/admin/verbs/tokens/token.h"

/* As verb_token_verify, but each node that is up is asked for its own replica, and the most recent one decides. The
 * caller has waited for an election.
 * ERR_UNAVAILABLE is the only refusal, since a replica may lack a valid token. It is also returned if the token is not
 * an operator's, or if the leaders can verify it, which needs the directory and the shard of the token's person. */
MUST_CHECK enum err verb_token_verify_leaderless(struct verb *v, Pb__TokenKind kind, struct slice secret,
                                                 const char *client, const Pb__TokenState **out);
