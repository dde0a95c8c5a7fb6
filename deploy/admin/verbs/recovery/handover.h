/* An invitation for a mailbox that was in use may give it to another person, whose mail the former holder must not
 * read. Call verb_handover_lock and verb_handover_clear before the new password is set. The link stays valid
 * meanwhile, so an interrupted request can be repeated. These functions leave the caller's arena as it is. */
#pragma once

#include "deploy/admin/verbs/recovery/recovery.h"

/* Sets *out to whether the mailbox has a password, has had a login, or is marked by `user leave`. Otherwise it has had
 * no holder, and its settings come from an administrator. */
MUST_CHECK enum err verb_handover_is_needed(struct verb *v, const struct verb_recovery_user *u, bool *out);
/* Replaces the password with one that nobody knows. ERR_STALE: the password is newer than the link. */
MUST_CHECK enum err verb_handover_lock(struct verb *v, const struct verb_recovery_user *u,
                                       const Pb__RecoveryLink *link);
/* Ends the former holder's sessions and credentials, and suspends everything that passes mail on. It waits about five
 * seconds for the frontends. */
MUST_CHECK enum err verb_handover_clear(struct verb *v, const struct verb_recovery_user *u);
