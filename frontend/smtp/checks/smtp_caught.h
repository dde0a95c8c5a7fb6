/* A catch-all's copy lists all its addresses in X-Original-To, and a program that fetches the mail sorts it by them.
 * The copy for a remote or frozen account goes through the queue, which carries only one address. Such an account
 * therefore takes one of these addresses in each transaction. */
#pragma once

#include "frontend/smtp/checks/smtp_lookup.h"

/* Checks a RCPT before it is added to the envelope. ERR_LIMIT: it needs a transaction of its own. Other errors are
 * those of storage. */
MUST_CHECK enum err smtp_caught_check(struct smtp_session *s, const char *address, const Pb__ReadResolveResult *to);
/* Repeats the checks before the commit. ERR_LOCKED: an account has become remote or frozen since. */
MUST_CHECK enum err smtp_caught_check_again(struct smtp_session *s);
