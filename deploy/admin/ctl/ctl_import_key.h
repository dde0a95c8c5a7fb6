/* The key for the digests of `account import` (frontend/auth/credentials_digest.h): the file pillarbox/import.key in
 * $XDG_STATE_HOME, or in ~/.local/state. */
#pragma once

#include "deploy/admin/verbs/context/context.h"

/* As verb_caller.import_key. */
MUST_CHECK enum err ctl_import_key(struct verb *v, bool create, struct buf *out, struct buf *why);
