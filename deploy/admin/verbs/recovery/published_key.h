/* Asks DNS whether other servers can verify a domain's DKIM signature. */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "deploy/config/config.h"

/* Blocks for up to two seconds. The result is also false if the domain has no signing key, or if DNS does not answer.
 * The domain is spelled as it is stored. */
bool verb_signing_key_is_published(struct verb *v, const struct config *config, const char *domain);
