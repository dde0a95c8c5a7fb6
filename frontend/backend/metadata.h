/* The entries of an account's mailboxes and of its "server" (RFC 5464). Only on a fiber. Calls fail as backend_call
 * does. */
#pragma once

#include "frontend/backend/backend.h"

/* An empty mailbox is the server. The value lies in the arena. ERR_NOTFOUND: there is no such mailbox or entry, as
 * there is none without FEATURE_METADATA. */
MUST_CHECK enum err metadata_get(struct backend *b, struct account_ref *a, struct slice mailbox, struct slice entry,
                                 struct arena *arena, struct slice *out_value);
