/* Reads how strictly a recipient's domain enforces DMARC. */
#pragma once

#include "frontend/backend/backend.h"
#include "frontend/verify/dmarc/dmarc_disposition.h"

struct dns;

/* Whether a mail program could find a From or Sender field in the header. */
bool dmarc_may_name_author(struct slice header);
/* The setting of a domain that has not stored one, for a message with this header. That is quarantine, unless the
 * message names no author, and so impersonates nobody. */
enum dmarc_policy dmarc_setting_default(struct slice header);
/* Whether domains without a stored setting accept a message for which DNS has given no verdict. They do if the resolver
 * has never worked, because a host without DNS would defer all mail. Do not ask this for a client on the internet. */
bool dmarc_default_accepts_undecided(const struct dns *dns, struct dmarc_disposition asked);
/* Returns the strictest policy that the address's domain applies, or `unset` if it has no setting. Blocks the fiber,
 * and fails as backend_call does. */
MUST_CHECK enum err dmarc_setting_get(struct backend *b, const char *address, enum dmarc_policy unset,
                                      enum dmarc_policy *out);
