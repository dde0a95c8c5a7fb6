/* Finds the journals of a transaction's sender and recipients, and reserves room for their copies in the envelope.
 * These functions block the fiber. They fail as backend_call does, and with ERR_LIMIT if the copies do not fit. */
#pragma once

#include "frontend/smtp/session/smtp_session.h"

/* Call this for MAIL, once the envelope has its reverse-path. It adds the journals of the login. */
MUST_CHECK enum err smtp_journal_begin(struct smtp_session *s);
/* Does what smtp_envelope_add_list does, or with a NULL `list_name` what smtp_envelope_add does, and adds the
 * recipient's journals. `srs_sender` is as in struct smtp_rcpt. Nothing is added on failure. */
MUST_CHECK enum err smtp_journal_add_rcpt(struct smtp_envelope *e, const char *address, const char *srs_sender,
                                          const char *list_name, const struct smtp_rcpt_options *options,
                                          const Pb__ReadResolveResult *to);
/* Adds the journals of the users who get the message for an SRS address, once the header has shown who they are. */
MUST_CHECK enum err smtp_journal_add_returned(struct smtp_envelope *e, uint32_t rcpt, const Pb__ReadResolveResult *to);
/* Adds the journals of a team or a colleague as whom the user sends. `from` has the message's From fields. */
MUST_CHECK enum err smtp_journal_add_authors(struct smtp_session *s, struct slice from);
