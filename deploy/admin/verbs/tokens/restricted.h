/* Applies a person's access restrictions (proto/mail/access_rules.h) to that person's sessions and tokens. */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "proto/mail/access_rules.h"

/* Returns the address to check against the restrictions' networks. It is `::` if `client` is no IP address. */
struct network_address verb_access_client(const char *client);
/* Reads the rules that apply to a user under the default of `domain`. They point into the arena. */
MUST_CHECK enum err verb_access_rules_read(struct verb *v, const char *user, const char *domain,
                                           struct access_rules *out);
/* Fails with ERR_LOCKED if the rules `after` would lock the caller out. Call it only if verb_bearer_person finds a
 * person. */
MUST_CHECK enum err verb_access_lockout_guard(struct verb *v, const struct access_rules *after);
