/* The forward of a person who has left is *personal*: it passes on only mail whose envelope names that person, or an
 * alias that leads only to that person.
 *
 * `user leave` marks the address with a SETTING_LEAVER. The mark survives edits of the forward and follows a rename.
 * If the mailbox is removed and the forward stays as an alias, that alias keeps the mark until it is removed too.
 * If the user is enabled again, the mark lasts only as long as the forward is unchanged. */
#pragma once

#include "storage/directory/directory.h"

/* Reports whether the alias with this name is a personal forward. The result can be true for a name that no longer has
 * an account, so ask for plain aliases too. The name is spelled as it is stored. The call costs one seek. */
MUST_CHECK enum err dir_forward_is_personal(const struct store *s, const struct dir_name *user, bool *out);

/* Removes the mark if the name is now free, or if its user has returned. Call this after the name's alias was changed
 * or removed, and before another user gets the name. */
MUST_CHECK enum err dir_personal_forward_update(const struct store *s, const struct dir_name *name);
