/* IMAPSIEVE (RFC 6785): runs the script that the result of a client's write names, before the command's tagged reply.
 * Without such a name nothing is done and storage is not asked. The write stands whatever the script does, so these
 * functions give no error: they log it. */
#pragma once

#include "frontend/imap/copy/imap_copy.h"

/* For the messages from first_uid up to the result's. Also for REPLACE (RFC 8508, 4.4). */
void imap_sieve_event_appended(struct imap_session *s, const Pb__OpAppendResult *appended, uint32_t first_uid);
/* Also for MOVE (RFC 6851, 4.5). */
void imap_sieve_event_copied(struct imap_session *s, const struct imap_copied *copied);
/* For a STORE in the selected mailbox. */
void imap_sieve_event_stored(struct imap_session *s, const Pb__OpStoreResult *stored);
