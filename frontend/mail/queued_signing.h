/* Signs or seals queued mail of an MX frontend, which has no keys. An intruder may have written the message and its
 * QueueSigning. Storage vouches only for the originator and the account. Only on a fiber. */
#pragma once

#include "frontend/mail/spooled_message.h"
#include "frontend/mail/submit_config.h"

/* Whether queued_signing_finish has anything to do. Fails as settings_get does. */
MUST_CHECK enum err queued_signing_is_due(const struct submit_config *cfg, const Pb__QueueMessage *m, bool *out);
/* Appends the signatures to the message's prefix, in the arena. mail: all that leaves behind the prefix. A reply is
 * signed only if it says that it is automatic, and its From and its reverse-path are its owner's. Any other loses its
 * reverse-path. Fails as submit_content_end does. */
MUST_CHECK enum err queued_signing_finish(const struct submit_config *cfg, const struct spooled_message *mail,
                                          struct arena *arena, Pb__QueueWork *io);
