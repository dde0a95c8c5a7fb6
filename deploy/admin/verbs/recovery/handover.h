/* An invitation for a mailbox that was in use may give it to another person, whose mail the former holder must not
 * read. The caller runs both steps before it sets the new password. The link stays valid meanwhile, so an interrupted
 * request can be repeated. These functions leave the caller's arena as it is. */
#pragma once

#include "deploy/admin/verbs/recovery/recovery.h"

/* Reports whether the mailbox has had a password, a login or a leaver. Otherwise an administrator has prepared
 * everything that the mailbox has. */
MUST_CHECK enum err verb_handover_is_needed(struct verb *v, const struct verb_recovery_user *u, bool *out);
/* Replaces the password with one that nobody knows. ERR_STALE: the user has got a password since the link was made. */
MUST_CHECK enum err verb_handover_lock(struct verb *v, const struct verb_recovery_user *u,
                                       const Pb__RecoveryLink *link);
/* Ends the former holder's sessions and credentials, and suspends everything that passes mail on. It waits about five
 * seconds for the frontends. */
MUST_CHECK enum err verb_handover_clear(struct verb *v, const struct verb_recovery_user *u);
