/* Runs the Sieve scripts of a transaction's recipients, between the end of the message and its commit. */
#pragma once

#include "frontend/smtp/message/smtp_send.h"
#include "frontend/mail/spool/spooled_message.h"

/* Whether some recipient may have scripts, so that the message must wait until they have run. */
bool smtp_sieve_wanted(const struct smtp_session *s);
/* Leaves each target's decision in the envelope, and settles a commit shard whose scripts cannot be run now. content:
 * as it is to be stored; its header may be changed. False: nothing is left to commit. Blocks. */
bool smtp_sieve_run(struct smtp_session *s, struct spooled_message *content, const struct submit_content *outgoing);
/* After the commit: settles the limits that count what the scripts send. Blocks. */
void smtp_sieve_end(const struct smtp_session *s);
/* The reason, if scripts reject the message for all who stand behind a RCPT or, with NULL, behind any. Else NULL. */
const char *smtp_sieve_refusal(const struct smtp_envelope *e, const struct smtp_rcpt *r);
