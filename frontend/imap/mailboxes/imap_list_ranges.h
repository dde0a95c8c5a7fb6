/* Which of an account's names the patterns of a LIST or LSUB can need, so that storage reads only those. The patterns
 * are still matched with all that comes. Pure. */
#pragma once

#include "frontend/imap/mailboxes/imap_list.h"

/* These narrow a request for the whole list. What they add to it lies in the arena. ERR_LIMIT. */

/* shared_prefix: of other users' mailboxes. */
MUST_CHECK enum err imap_list_ranges_own(const struct imap_list_answer *answer, struct folder_namespace names,
                                         const char *shared_prefix, struct arena *arena, Pb__ReadMailboxes *io);
/* root: what the client has before the names of the owner's folders, with the final "/". */
MUST_CHECK enum err imap_list_ranges_shared(const struct imap_list_answer *answer, const char *root,
                                            struct arena *arena, Pb__ReadMailboxes *io);
