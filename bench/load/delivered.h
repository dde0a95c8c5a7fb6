/* Counts the mail that has arrived. A relaying server's 250 does not mean that the mail is delivered. */
#pragma once

#include <stdint.h>

#include "bench/load/options.h"

/* Messages in the INBOX of all users together, or at the sink. */
uint64_t delivered_count(const struct options *o);
/* Blocks until there are `want`; ends the program when that takes too long. */
void delivered_wait(const struct options *o, uint64_t want);
