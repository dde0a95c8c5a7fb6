/* A mailbox as clients are told of it: MailboxInfo of read.proto, from its row and its place in the tree. */
#pragma once

#include "proto/base/arena.h"
#include "proto/schema/read.pb-c.h"
#include "storage/mailbox/folder_ranges.h"
#include "storage/mailbox/row.h"
#include "storage/mailbox/tree.h"

/* Counters and ids; row must outlive the message (objectid points into it). Name, tree and subscription are not set. */
void info_from_row(uint32_t mailbox, const struct mailbox_row *row, Pb__MailboxInfo *out);
/* Everything; row as above, the name in the arena. */
MUST_CHECK enum err info_fill(const struct store *s, struct account_id a, uint32_t mailbox,
                              const struct mailbox_row *row, struct arena *arena, Pb__MailboxInfo *out);

/* A page of the account's list, which has the folders in the order of a tree_scan, and then the names that are only
 * subscribed. */
struct info_page {
    /* set by the caller */
    struct slice after; /* `last` of the page before; at first empty, or one of proto/base/folder_list.h */
    uint32_t skip;      /* entries to leave out at the beginning */
    size_t bytes_max;   /* of the packed entries */
    struct folder_ranges ranges;
    bool folders_only;
    /* in the arena */
    Pb__MailboxInfo **list;
    size_t n;
    struct slice last; /* the place of the page's last entry, at most INFO_PLACE_BYTES_MAX; empty: the list has ended */
};
#define INFO_PLACE_BYTES_MAX (1 + NAME_BYTES_MAX)

/* ERR_INVAL: `after` is no place. */
MUST_CHECK enum err info_list(const struct store *s, struct account_id a, const struct account_row *acct,
                              struct arena *arena, struct info_page *page);
