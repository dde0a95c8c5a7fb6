/* This module runs the housekeeper thread. Once per second it deletes expired data in the shards that this node
 * leads, sends their outboxes to the directory, builds the summaries that older mailboxes lack, and updates several
 * metrics.
 *
 * Guarantees: Each proposed entry does a bounded amount of work. Nothing is expired while this node distrusts its
 * clock.
 *
 * Threads: The pb-housekeeper thread blocks on its proposals. Client requests do not wait for it, except that writes
 * are refused while a copied data directory is being examined (copy_detection.h).
 *
 * Failures: A failed step is retried at a later tick. The work is found in the stored state, so a restarted node or
 * a new leader continues it. */
#pragma once

#include "storage/node/jobs/worker.h"

struct housekeeper;

/* Starts the housekeeper thread. The writer thread must be running. */
MUST_CHECK enum err housekeeper_open(const struct worker *by, struct housekeeper **out);
/* Stops the thread after its current step, and frees `h`, which may be NULL. The writer thread must still be
 * running. */
void housekeeper_close(struct housekeeper *h);
