/* This module permanently deletes expunged messages whose retention time has passed (deploy/docs/adr/0007). Until
 * then they are kept, so that they can be restored. requests/propose.c records in each log entry whether the
 * messages that it expunges are kept.
 *
 * Guarantees: Only messages that were already expunged are deleted, and none during a restore. They are deleted
 * before their retention time has passed only above their account's limit, or while the disk is nearly full.
 *
 * Threads: Only the housekeeper thread calls this module, which blocks until its proposals have completed.
 *
 * Failures: A failed step is retried at the next tick, and unexpected errors are logged. */
#pragma once

#include "storage/driver/kept_survey.h"
#include "storage/node/jobs/worker.h"

/* Permanently deletes kept messages in the shards that this node leads: those whose retention time has passed, and
 * those above their account's limit. If the disk is nearly full, it also deletes a few of the oldest messages of the
 * account that keeps the most. Returns early if the atomic flag *stop is set. The housekeeper thread calls it once per
 * second, with a survey that is zeroed at first. */
void retention_tick(const struct worker *by, struct kept_survey *survey, const bool *stop);
