/* Checks the chains of a replaced site that a promoted site's backup needs. Nothing else would notice that a lifecycle
 * rule has expired them, or has moved them to a cold storage class. */
#pragma once

#include "storage/backup/backup_set.h"

/* Checks one chain of the set, which its files name by `chain_s`. It lists the oldest objects, up to a bound, and
 * downloads one. It blocks. ERR_CORRUPT: an object is missing or damaged. Errors of the bucket. */
MUST_CHECK enum err inherited_chain_check(const struct backup_set *set, uint64_t chain_s, struct buf *why);
