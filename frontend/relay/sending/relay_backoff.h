/* When a parcel is tried again. */
#pragma once

#include <stdint.h>

#include "proto/base/rng.h"

/* The wait is the message's age and first_ms, so it doubles from attempt to attempt, whatever releases and crashes have
 * done to their number. That number, from 1, only bounds it: mail that was held for hours begins with first_ms, too. Up
 * to a tenth is taken off at random, so that mail that failed together comes back apart. */
uint64_t relay_backoff_ms(uint64_t age_ms, uint32_t attempt, uint64_t first_ms, uint64_t max_ms, struct rng *rng);
