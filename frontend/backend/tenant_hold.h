/* Applies the hold of a tenant to new mail (deploy/docs/operating/tenants.md). The directory's answer is cached for
 * SETTINGS_KEEP_MS. Calls block the fiber, and fail as backend_call does. */
#pragma once

#include "frontend/backend/backend.h"
#include "proto/schema/queue.pb-c.h"

/* The reason stored in each parcel. The release of a tenant recognises its parcels by this text, so it never changes.
 */
#define TENANT_HOLD_REASON "the tenant is on hold"

/* Whether the owner of this address's domain is on hold. */
MUST_CHECK enum err tenant_hold_find(struct backend *b, const char *address, bool *out);
/* Makes a mail for other servers start on hold if a user of a held tenant sends it. Another hold takes precedence.
 * charged: the user whose limits apply. If its id is 0, the mail's originator counts as the sender. */
MUST_CHECK enum err tenant_hold_apply(struct backend *b, const struct account_ref *charged, Pb__QueueMail *io);
