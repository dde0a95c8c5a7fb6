/* Reads how strictly a recipient's domain enforces DMARC. */
#pragma once

#include "frontend/backend/backend.h"
#include "frontend/verify/dmarc/dmarc_disposition.h"

/* Returns the strictest policy that the address's domain applies. Blocks the fiber, and fails as backend_call does. */
MUST_CHECK enum err dmarc_setting_get(struct backend *b, const char *address, enum dmarc_policy *out);
