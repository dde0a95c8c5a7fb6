/* What POP3 shows of an imported message: its place in the maildrop and its UIDL, as the former server had them. A row
 * is le32 place and the UIDL. Only mailboxes with mailbox_row.imported have such rows, and each goes with its message.
 */
#pragma once

#include "storage/mailbox/key.h"

#define POP3_ENTRY_HEAD_BYTES 4

/* Without a place and a UIDL it has no row. */
struct pop3_entry {
    uint32_t place;
    struct slice uidl;
};

static inline bool pop3_entry_is_empty(struct pop3_entry entry)
{
    return entry.place == 0 && entry.uidl.n == 0;
}

/* RFC 1939, 7, but up to POP3_UIDL_BYTES_MAX long, since other servers give such UIDLs. An empty one is valid. */
bool pop3_entry_uidl_is_valid(struct slice uidl);
/* ERR_CORRUPT. */
MUST_CHECK enum err pop3_entry_decode(struct slice value, struct pop3_entry *out);
/* The UIDL is a view, valid until the next write. A message without a row gives an empty entry. */
MUST_CHECK enum err pop3_entry_get(const struct store *s, struct account_id a, uint32_t mailbox, uint32_t uid,
                                   struct pop3_entry *out);
/* An empty entry deletes the row. The UIDL is valid, and does not lie in the store. */
MUST_CHECK enum err pop3_entry_put(const struct store *s, struct account_id a, uint32_t mailbox, uint32_t uid,
                                   struct pop3_entry entry);
