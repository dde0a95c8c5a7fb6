/* Counts the messages of an account that filters have classified as spam. The counter is a duplicate record, which
 * expires an hour after its first message. */
#pragma once

#include "storage/mailbox/key.h"

MUST_CHECK enum err spam_counter_get(const struct store *s, struct account_id a, uint64_t now_ms, uint32_t *out);
/* Counts one message, and returns the new count. ERR_EXISTS: `hash` is not 0, and the count already includes a message
 * with that hash. */
MUST_CHECK enum err spam_counter_add(const struct store *s, struct account_id a, uint64_t now_ms, uint64_t hash,
                                     uint32_t *out);
/* Writes nothing if the count is 0. */
MUST_CHECK enum err spam_counter_reset(const struct store *s, struct account_id a, uint64_t now_ms);
