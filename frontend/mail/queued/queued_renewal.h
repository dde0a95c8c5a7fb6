/* Renews our DKIM signatures or our ARC set after a relay has changed a queued message. Only on a fiber. */
#pragma once

#include "frontend/mail/spool/spooled_message.h"
#include "frontend/mail/policy/submit_config.h"

/* Appends the fields that replace `old`, our signatures of the unchanged message. `mail` is the whole changed message
 * without them. `requested` is the QueueSigning with which an MX frontend has queued the message, or NULL. Fails as
 * submit_content_end does. */
MUST_CHECK enum err queued_renewal_sign(const struct submit_config *cfg, const Pb__QueueWork *work,
                                        Pb__QueueSigning *requested, struct slice old,
                                        const struct spooled_message *mail, struct buf *out);
