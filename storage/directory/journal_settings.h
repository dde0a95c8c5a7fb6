/* Tells the resolver which journals apply, so that frontends read only those. The functions fail only with store and
 * memory errors. */
#pragma once

#include "storage/directory/resolve.h"

/* Sets the two journal flags of an account in this domain. Its name and its tenant must be set. */
MUST_CHECK enum err dir_journals_of_user(const struct store *s, struct slice domain, struct dir_target *io);
/* Sets `has_journal` and `journal_addresses` of a result that is otherwise complete. */
MUST_CHECK enum err dir_journals_of_address(const struct store *s, struct arena *a, struct dir_resolved *io);
