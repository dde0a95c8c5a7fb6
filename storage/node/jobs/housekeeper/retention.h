/* Retention of expunged messages (deploy/docs/adr/0007): drops those that were kept for long enough. requests/propose.c
 * says in each entry whether the messages that it expunges are kept. */
#pragma once

#include "storage/node/jobs/worker.h"

/* Once a second, on the housekeeping thread. Above the disk watermark it drops the oldest of what is kept. Ends early
 * when *stop (atomic) is set. */
void retention_tick(const struct worker *by, const bool *stop);
