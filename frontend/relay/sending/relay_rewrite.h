/* Changes what the next server would refuse in a parcel's message, and then renews our signatures. The queue keeps the
 * message as it is, so each attempt begins with the original. All calls block the fiber. */
#pragma once

#include "frontend/mail/spool/spooled_message.h"
#include "frontend/relay/client/relay_session.h"
#include "frontend/relay/state/relay_parcel.h"

/* Appends the parcel's stored message, and gives up if the parcel must be released meanwhile. */
typedef enum err (*relay_spool_fn)(const struct relay_parcel *p, struct spooled_message *io);

/* Repairs the Message-ID of a forward or a redirect, whose stored bytes a mailbox may share. Call it once the parcel is
 * routed and signed. It fails only for a temporary reason. */
MUST_CHECK enum err relay_rewrite_message_id(struct relay_parcel *p, relay_spool_fn spool);

/* Call it after an attempt. If a server lacks SMTPUTF8 and no other has accepted the message, it converts the header to
 * ASCII and returns true: the message should be offered again. If the conversion fails for a temporary reason, the
 * recipients are deferred. */
bool relay_rewrite_to_ascii(struct relay_parcel *p, const struct relay_session *session);

/* Implements relay_hooks.write_downgraded. The parcel stays as it is, since another server may accept the original. */
MUST_CHECK enum err relay_rewrite_downgraded(const struct relay_parcel *p, const struct relay_session *session,
                                             bool utf8, relay_write_fn write, void *to);
