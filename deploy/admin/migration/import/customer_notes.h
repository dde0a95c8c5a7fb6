/* Notes on what a customer would notice of the move. None of them stops a switch, and what cannot be looked up gives no
 * note. */
#pragma once

#include "deploy/admin/migration/job/job.h"

/* Looks in a message's header for addresses with a detail to which it was delivered. */
void customer_notes_take_message(struct account_job *j, struct slice octets);
/* The same for the newest messages of the copy, and for its scripts. */
void customer_notes_take_copy(struct account_job *j);
/* Names those of these addresses, and of the source's scripts, that get no mail here; and a vacation reply. */
void customer_notes_tell(struct account_job *j);
/* After an import or a dry run: whether the account is over its quota. */
void customer_notes_tell_quota(struct account_job *j);
