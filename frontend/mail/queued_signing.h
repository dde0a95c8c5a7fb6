/* Signs or seals queued mail of an MX frontend, which has no keys, and seals forwards whose seals did not fit into
 * their request. An intruder may have written the message and its QueueSigning. Storage vouches only for the originator
 * and the account. Only on a fiber. */
#pragma once

#include "frontend/mail/spool/spooled_message.h"
#include "frontend/mail/policy/submit_config.h"

/* Whether queued_signing_finish has anything to do. Fails as settings_get does. */
MUST_CHECK enum err queued_signing_is_due(const struct submit_config *cfg, const Pb__QueueMessage *m, bool *out);
/* Appends the signatures to the message's prefix, in the arena. mail: all that leaves behind the prefix. A reply is
 * signed only if it says that it is automatic, and its From and its reverse-path are its owner's. Any other loses its
 * reverse-path. Fails as submit_content_end does. */
MUST_CHECK enum err queued_signing_finish(const struct submit_config *cfg, const struct spooled_message *mail,
                                          struct arena *arena, Pb__QueueWork *io);

#define QUEUED_SEAL_RESULTS_BYTES_MAX                                                                                  \
    6000 /* With longer results, an ARC set would not fit into a message's prefix.                                     \
          */

struct arc_result;
struct submit_content;

/* Describes the seal of a verified message, so that a relay can add it later. ERR_NOMEM. */
MUST_CHECK enum err queued_seal_save(const struct submit_content *content, struct arena *arena, Pb__QueueSigning *out);
/* The reverse. If `saved` has no results, they are taken from `header`. Both outputs stay as they are if the results
 * are not safe to sign. ERR_NOMEM. */
MUST_CHECK enum err queued_seal_restore(const Pb__QueueSigning *saved, struct slice header, struct arena *arena,
                                        struct arc_result *out_arc, struct slice *out_results);
