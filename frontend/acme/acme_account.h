/* The account's setting: its key, and the pause that holds for all names while the authority has trouble. */
#pragma once

#include "frontend/acme/acme_client.h"

/* Appends the key, which is made when there is none yet. ERR_THROTTLED: orders pause. */
MUST_CHECK enum err acme_account_key(struct acme *a, struct buf *out_key);
/* Begins, lengthens or ends the pause of all orders, depending on the result of the order for this name. */
MUST_CHECK enum err acme_account_note(const struct acme_client *c, const char *name, const char *error);
