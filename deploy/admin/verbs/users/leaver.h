/* Reads and writes the mark that makes a leaver's forward personal (storage/directory/personal_forward.h). Addresses
 * are spelled as they are stored. */
#pragma once

#include "deploy/admin/verbs/accounts/share.h"
#include "deploy/admin/verbs/verb.h"

/* Marks the user as a leaver. ERR_UNSUPPORTED: the cluster's level is too low. */
MUST_CHECK enum err verb_leaver_mark(struct verb *v, const char *user);
/* Reports whether the user or alias has the mark. */
MUST_CHECK enum err verb_leaver_is_marked(struct verb *v, const char *address, bool *out);
/* Ends the rights of guests who have left, which `user leave` could not reach while their owner was removed. */
MUST_CHECK enum err verb_leavers_unshare(struct verb *v, struct account_ref *owner);
/* Ends the mark of a user who is enabled. A remaining forward stays personal until it is changed, with a warning. */
MUST_CHECK enum err verb_leaver_return(struct verb *v, const char *user);
/* Gives the alias `to` the mark of the alias `from`, if that has one. */
MUST_CHECK enum err verb_leaver_mark_copy(struct verb *v, const char *from, const char *to);
