/* How a user whose separator is "." writes the name of a share. Each dot of the address and of the owner's folders
 * would reach the client as "/" (proto/mail/namespace.h), and programs that keep folders as directories skip such
 * names. So from the level with the "@" on, a dot is written as "^":
 *
 *   plain name                          escaped name                        on the wire
 *   Other Users/a.b@example.test/v1.2   Other Users/a^b@example^test/v1^2   Other Users.a^b@example^test.v1^2
 *
 * A "^" is doubled, and a dot before ".", "^" or "-" is "^-", so no two names are written alike. A client may also send
 * the plain name, which is known by the dots of its address. Subscriptions, and all else inside, have plain names.
 * No I/O. */
#pragma once

#include <stdbool.h>

#include "proto/base/buf.h"

/* All take any name or pattern, and leave those alone that are not below a share's owner. A NULL prefix has none. */

/* Whether it names a share, and is not escaped. */
bool share_spelling_is_plain(const char *prefix, const char *name);
/* Makes it plain, in place. */
void share_spelling_unescape(const char *prefix, char *name);
/* *out is `name` itself, or lies in `room`, which is empty before. Fails as buf_append does. */
MUST_CHECK enum err share_spelling_escape(const char *prefix, const char *name, struct buf *room, const char **out);
