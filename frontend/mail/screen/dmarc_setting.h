/* Reads how strictly a recipient's domain enforces DMARC. */
#pragma once

#include "frontend/backend/backend.h"
#include "frontend/verify/dmarc/dmarc_disposition.h"

struct dns;

/* The setting of a domain that has not stored one, for a message with this header. That is quarantine, with two
 * exceptions: a host whose resolver has never worked would defer all mail, and a message that names no author
 * impersonates nobody. `dns` may be NULL. */
enum dmarc_policy dmarc_setting_default(const struct dns *dns, struct slice header);
/* Returns the strictest policy that the address's domain applies, or `unset` if it has no setting. Blocks the fiber,
 * and fails as backend_call does. */
MUST_CHECK enum err dmarc_setting_get(struct backend *b, const char *address, enum dmarc_policy unset,
                                      enum dmarc_policy *out);
