/* Requests that give a domain, or an account, to another owner: who may make them, and what their answers say. Owners
 * are tenants' ids, and 0 is none. */
#pragma once

#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/verbs/tokens/bearer.h"

struct verb_move {
    uint64_t from;
    uint64_t to;
};

/* Reports the refusal of a caller without verb_may_move: ERR_EXISTS, with the code domain_taken. */
enum err verb_move_refuse(struct verb *v, const char *param, const char *subject);
/* That refusal, if the owners differ and the caller may not move. */
MUST_CHECK enum err verb_move_check(struct verb *v, const char *param, const char *subject, struct verb_move move);
/* Warns with both owners' names, if they differ. */
MUST_CHECK enum err verb_move_warn(struct verb *v, const char *subject, struct verb_move move, uint64_t mailboxes);
/* Today's owners of two addresses or domains. A name that is not ours has none. */
MUST_CHECK enum err verb_move_between(struct verb *v, const char *from, const char *to, struct verb_move *out);
