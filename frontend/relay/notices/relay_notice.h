/* Tells what became of mail: writes the DSN for notices, and delivers it to the sender or to the account that the mail
 * was for, or queues it for the sender's server. */
#pragma once

#include <stddef.h>

#include "frontend/relay/state/relay_config.h"
#include "proto/schema/queue.pb-c.h"

#define RELAY_NOTICES_MAX 20 /* of one DSN */

/* notices: leased, and all of one message and one reader. Blocks the fiber.
 * OK: the DSN is committed and the notices are gone with it; nothing is left to report. The same holds for ERR_STALE
 * and a single notice. ERR_NOTFOUND: there is nobody to tell, for good. ERR_PERM: the
 * sender's script rejects the DSN. ERR_LIMIT: they are too many for a short notice. Any other error: try again later.
 */
MUST_CHECK enum err relay_notice_deliver(const struct relay_config *config, const Pb__QueueWork *const *notices,
                                         size_t n);
