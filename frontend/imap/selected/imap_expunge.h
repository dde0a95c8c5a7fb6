/* Removing messages: EXPUNGE, UID EXPUNGE and CLOSE. */
#pragma once

#include "frontend/imap/session/imap_session.h"

/* Expunges the messages with \Deleted, of `within` or of the whole mailbox when it is NULL, at most 1,000 an operation.
 * What was removed waits in view->gone for imap_announce_expunges, also on an error. */
MUST_CHECK enum err imap_expunge(struct imap_session *s, const struct uidset *within);
/* The same for up to OP_UIDS_MAX messages, whatever flags they have. */
MUST_CHECK enum err imap_expunge_now(struct imap_session *s, const struct uidset *uids);
