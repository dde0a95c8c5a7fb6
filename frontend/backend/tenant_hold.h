/* Applies the hold of a tenant to new mail (deploy/docs/operating/tenants.md). The directory's answer is cached for
 * SETTINGS_KEEP_MS. Calls block the fiber, and fail as backend_call does. */
#pragma once

#include "frontend/backend/backend.h"
#include "proto/mail/queue_forward.h"

/* Whether the owner of this address's domain is on hold. */
MUST_CHECK enum err tenant_hold_find(struct backend *b, const char *address, bool *out);
/* Returns whether `alias` is "@DOMAIN" and the recipient is in that domain. This identifies incoming mail for a relayed
 * domain, which a tenant's hold does not stop. */
bool tenant_hold_spares_relayed(const char *alias, const char *recipient);
/* Sets *out to whether mail that `alias` forwards to the recipient must be held because the alias's tenant is on hold.
 * `alias` may also be the address of a user who has a forward or a script. */
MUST_CHECK enum err tenant_hold_find_forward(struct backend *b, const char *alias, const char *recipient, bool *out);
/* Makes a mail for other servers start on hold if a user of a held tenant sends it. Another hold takes precedence.
 * charged: the user whose limits apply. If its id is 0, the mail's originator counts as the sender. */
MUST_CHECK enum err tenant_hold_apply(struct backend *b, const struct account_ref *charged, Pb__QueueMail *io);
