/* Limits mail with links. The counts lie in the directory, so they hold for all processes together. The functions count
 * one message, or report ERR_THROTTLED. */
#pragma once

#include "deploy/admin/verbs/recovery/recovery.h"

#define VERB_LINK_PAUSE_S 3600 /* between a user's messages, after the first few */

/* An invitation or a confirmation, whose recipient the caller has chosen. */
MUST_CHECK enum err verb_link_rate_take(struct verb *v, const struct verb_recovery_user *u, const char *to);
/* Strangers can ask for resets, so these share no count with other mail. A reset link outlasts the pause: while further
 * ones are refused, the user has one that works. */
MUST_CHECK enum err verb_reset_rate_take(struct verb *v, const struct verb_recovery_user *u);
