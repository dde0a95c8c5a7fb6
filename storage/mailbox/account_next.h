/* The accounts of a shard, one after the other. */
#pragma once

#include "storage/mailbox/row.h"

/* The first account with this number or a higher one, in any state; one seek. ERR_NOTFOUND. ERR_CORRUPT: if the
 * account only lacks its own row, *out is set all the same. */
MUST_CHECK enum err account_next(const struct store *s, uint64_t from, struct account_id *out,
                                 struct account_row *out_row);
