/* The RFC822.SIZE that an imported message has at a source which estimates it, so that a later run of the import knows
 * the message again. A row is that size as le32. Only mailboxes with mailbox_row.imported have such rows, and each goes
 * with its message. */
#pragma once

#include "storage/mailbox/key.h"

#define SIZE_ESTIMATE_BYTES 4

/* A message without a row gives 0. ERR_CORRUPT. */
MUST_CHECK enum err size_estimate_get(const struct store *s, struct account_id a, uint32_t mailbox, uint32_t uid,
                                      uint32_t *out);
/* 0 deletes the row. */
MUST_CHECK enum err size_estimate_put(const struct store *s, struct account_id a, uint32_t mailbox, uint32_t uid,
                                      uint32_t estimate);
