/* What a FETCH or a NOTIFY asks of each message, parsed once. Pure. */
#pragma once

#include "frontend/imap/content/imap_fetch_item.h"
#include "frontend/imap_syntax/imap_partial.h"

struct imap_fetch {
    struct imap_set set;
    struct imap_partial partial;
    struct imap_fetch_arg *args;
    size_t n;
    size_t n_short;       /* Number of short items. They come first in `args`. */
    uint64_t plain_items; /* a bit for each item of imap_fetch_table that is in `args` without a section */
    uint32_t columns;
    bool content;
    bool sets_seen;
    bool may_refuse; /* an item has `answers` */
    bool condstore;
    uint64_t changed_since;
    bool has_changed_since;
    bool vanished; /* RFC 7162, 3.2.6 */
};

/* ("ALL" / "FULL" / "FAST" / fetch-att / "(" fetch-att *(SP fetch-att) ")"). Repeated plain items count once. */
bool imap_parse_fetch_items(struct imap_cursor *c, struct imap_fetch *f);
/* Parses the item's arguments, if it has any, and adds it. An item without a section is added only once. */
bool imap_fetch_add(struct imap_cursor *c, struct imap_fetch *f, const struct imap_fetch_item *item);
