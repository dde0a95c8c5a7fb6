/* Which emails of one segment can have a needle. */
#pragma once

#include "storage/text/text_segment.h"

/* Sets `bit` in answers[place] for each email that can have the needle in the zone. ERR_CORRUPT, ERR_NOMEM. */
MUST_CHECK enum err text_match(struct text_segment *s, enum text_zone zone, struct slice needle, uint64_t bit,
                               uint64_t *answers);
