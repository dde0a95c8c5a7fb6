/* The digest by which two sites recognise the same message after a failover (storage/backup/failover/README.md). It
 * starts as zeros, and is extended by each step of the message's octets. Accounts store keys that are derived from it,
 * so the algorithm must never change. */
#pragma once

#include "proto/base/id.h"
#include "proto/base/slice.h"

#define LATE_DIGEST_STEP_BYTES 65536u

/* Returns the digest of what `digest` stands for, followed by these bytes. */
struct u128 late_digest_extend(struct u128 digest, struct slice bytes);
/* Returns the key of one of an account's copies of the message. The copies outside Sent are numbered from 0. */
struct u128 late_digest_copy_key(struct u128 digest, uint32_t number);
