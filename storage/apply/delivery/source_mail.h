/* Mail for remote and frozen accounts (deploy/docs/QUEUE.md). It waits in the recipient's own queue, under the site
 * QUEUE_SITE_REMOTE_NAME. source_turn.h keeps it in order. For commit: only the store can fail. */
#pragma once

#include "storage/apply/delivery/delivery.h"

/* Both need that no queue_work is open. */

/* Queues the recipient's copy of a delivery. */
MUST_CHECK enum err source_mail_add(struct op_context *ox, struct delivery *d, struct op_account *a,
                                    const Pb__Recipient *r);
/* Call it when the account has become remote, local, frozen or released. Its oldest message is due as soon as it may
 * leave, and all lifetimes begin again. */
MUST_CHECK enum err source_mail_resume(struct op_context *ox, struct account_id a);
