/* The housekeeping thread. Once a second it deletes what has expired in the shards that the node leads, and makes the
 * summaries that older mailboxes lack. It proposes one bounded entry at a time, and no request waits for it. */
#pragma once

#include "storage/node/jobs/worker.h"

struct housekeeper;

/* Starts the thread. The volume's thread runs. */
MUST_CHECK enum err housekeeper_open(const struct worker *by, struct housekeeper **out);
/* Finishes the step in hand. The volume's thread must still run. Takes NULL. */
void housekeeper_close(struct housekeeper *h);
