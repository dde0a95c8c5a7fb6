/* Writes the message that a warning in the queue asks for (storage/apply/queue/warning.h), and stores it in the user's
 * INBOX. No script runs on it and no forward is followed, so nothing answers it or passes it on. */
#pragma once

#include "frontend/relay/state/relay_config.h"
#include "proto/schema/queue.pb-c.h"

/* The entry that stores the message removes the notice. Only on a fiber. Fails as backend_call does; ERR_STALE: this
 * relay's lease of the notice has ended. */
MUST_CHECK enum err relay_warning_deliver(const struct relay_config *config, const Pb__QueueWork *notice);
