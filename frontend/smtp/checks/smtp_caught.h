/* Limits a remote or frozen account to one catch-all address in each transaction. Programs that fetch a catch-all's
 * mail sort it by X-Original-To, and the queue that holds mail for such an account stores only one address. */
#pragma once

#include "frontend/smtp/checks/smtp_lookup.h"

/* Checks a recipient before it is added to the envelope. Fails with ERR_LIMIT if the recipient must be sent in a
 * separate transaction, or with an error from storage. */
MUST_CHECK enum err smtp_caught_check(struct smtp_session *s, const char *address, const Pb__ReadResolveResult *to);
/* Checks the accounts again before the commit. Fails with ERR_LOCKED if one has become remote or frozen since RCPT. */
MUST_CHECK enum err smtp_caught_check_again(struct smtp_session *s);
