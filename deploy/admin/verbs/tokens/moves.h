/* Requests that give a domain, or an account, to another owner: who may make them, and what their answers say. Owners
 * are tenants' ids, and 0 is none. */
#pragma once

#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/verbs/tokens/bearer.h"

struct verb_move {
    uint64_t from;
    uint64_t to;
};

#define VERB_MOVE_PARAM(help)                                                                                          \
    {                                                                                                                  \
        "move", PARAM_FLAG, PARAM_OPTION, help, .role = ROLE_PROVIDER                                                  \
    }

/* Returns whether the request has VERB_MOVE_PARAM, and its caller has the right to move. */
bool verb_move_allowed(const struct verb *v);
/* Returns a sentence that tells the caller what a move needs. */
const struct phrase *verb_move_advice(const struct verb *v);
/* Reports that a move is not allowed: ERR_EXISTS, with the code domain_taken. */
enum err verb_move_refuse(struct verb *v, const char *param, const char *subject);
/* Reports that refusal if the owners differ and verb_move_allowed is false. */
MUST_CHECK enum err verb_move_check(struct verb *v, const char *param, const char *subject, struct verb_move move);
/* Warns with both owners' names, if they differ. */
MUST_CHECK enum err verb_move_warn(struct verb *v, const char *subject, struct verb_move move, uint64_t mailboxes);
/* Today's owners of two addresses or domains. A name that is not ours has none. */
MUST_CHECK enum err verb_move_between(struct verb *v, const char *from, const char *to, struct verb_move *out);
