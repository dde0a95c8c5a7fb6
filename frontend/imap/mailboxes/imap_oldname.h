/* The name that a client gives a mailbox, and the one that the mailbox has. IMAP4rev2 wants new names in NFC, and a
 * LIST response with OLDNAME wherever the two differ (RFC 9051, 5.1 and 6.3.9.7). Other sessions keep their octets and
 * get no such response. All names here are those of the client's namespace, in UTF-8. */
#pragma once

#include "frontend/imap/session/imap_session.h"

/* Pure: the name under which CREATE or RENAME makes the mailbox `given`. If the session's encoding forbids a character
 * of it, or it has a level "." or "..", that is IMAP_NO_NAME. */
bool imap_new_name(struct imap_cursor *c, char *given, char **out);

/* After APPEND, CREATE, RENAME or DELETE: what the client called `oldname` is now found as `name`, or is gone. The
 * command has succeeded, so the response is left out if storage does not answer. */
void imap_oldname_announce(struct imap_session *s, const char *oldname, const char *name);

/* The LIST response of SELECT and EXAMINE, for the mailbox that `given` has selected. */
void imap_oldname_selected(struct imap_session *s, const Pb__MailboxInfo *info, const char *given);
