/* What the importer has seen of a source's Maildir files. An entry has IMPORT_FILE_BYTES: the first
 * IMPORT_FILE_KEY_BYTES are its row's key, and the others the value. Only the importer knows what they mean. The rows
 * belong to the account, so they outlast whatever its user does with messages and mailboxes. */
#pragma once

#include "proto/mail/migration.h"
#include "storage/mailbox/key.h"

#define IMPORTED_FILE_VALUE_BYTES (IMPORT_FILE_BYTES - IMPORT_FILE_KEY_BYTES)

/* Whether an entry has the key of this one. */
MUST_CHECK enum err imported_file_has(const struct store *s, struct account_id a, const uint8_t *entry, bool *out);
MUST_CHECK enum err imported_file_put(const struct store *s, struct account_id a, const uint8_t *entry);
/* Deletes the entry with the key of this one, if there is any. */
MUST_CHECK enum err imported_file_del(const struct store *s, struct account_id a, const uint8_t *entry);
/* Appends up to n_max entries, in the order of their keys, from behind the key `after`, which may be empty. */
MUST_CHECK enum err imported_file_list(const struct store *s, struct account_id a, struct slice after, size_t n_max,
                                       struct buf *out);
