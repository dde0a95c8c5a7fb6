/* One order for one name (RFC 8555, 7.4). */
#pragma once

#include "frontend/acme/acme_client.h"

/* Gets a certificate for the name and the key, and appends its chain in PEM as the authority gave it.
 * old_chain: the one that it replaces, or empty. */
MUST_CHECK enum err acme_order(struct acme_client *c, const char *name, struct slice key, struct slice old_chain,
                               struct buf *out_chain);
