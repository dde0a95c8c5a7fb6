/* Drives the moves of accounts out of the shards that this node leads (deploy/docs/adr/0010), four accounts at a time.
 * While accounts are only copied, each gets a few seconds at a time, round robin; one that is fenced is moved to the
 * end. All that is known of a move is in the state, so a new leader goes on where the old one was. One thread, and
 * three more while accounts move; they make proposals. */
#pragma once

#include "storage/node/jobs/worker.h"

struct account_moves;

/* Starts the thread. The volume's runs. */
MUST_CHECK enum err account_moves_start(const struct worker *w, struct account_moves **out);
/* Ends it, while the volume's thread still runs. */
void account_moves_stop(struct account_moves *m);
