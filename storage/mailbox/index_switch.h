/* Whether an account does without the full-text index. The switch is replicated, although each node's index is its own:
 * an empty row that exists only while the index is off. */
#pragma once

#include "storage/mailbox/key.h"

MUST_CHECK enum err index_switch_get(const struct store *s, struct account_id a, bool *out_off);
MUST_CHECK enum err index_switch_put(const struct store *s, struct account_id a, bool off);
