/* Secrets that an operator types or pipes in. */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/err.h"

/* A secret for `what` ("Password"): from a terminal with a prompt, without echo and asked twice, else one line of
 * stdin. Says what was wrong: nothing came, more than 1,024 bytes, or two different ones. The slice lies in the arena.
 */
MUST_CHECK enum err ctl_password(struct arena *arena, const char *what, struct slice *out);
