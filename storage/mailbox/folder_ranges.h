/* The part of an account's folders and subscriptions that a list is asked for: FolderRange of read.proto. */
#pragma once

#include "proto/schema/read.pb-c.h"
#include "storage/mailbox/tree.h"

/* Without a range all is asked for. */
struct folder_ranges {
    Pb__FolderRange *const *list;
    size_t n;
};

/* ERR_INVAL: too many, or a start is too long. */
MUST_CHECK enum err folder_ranges_check(struct folder_ranges r);
/* Whether the name begins with a range's start, at whatever depth, or leads to one. */
bool folder_ranges_reach(struct folder_ranges r, struct slice name);
/* How many levels of the name matter. Below that ancestor no name is in a range. */
size_t folder_ranges_depth(struct folder_ranges r, struct slice name);
/* Of a name that they do not reach: where the next one that they do could be, in the order of octets. Empty: nowhere.
 */
struct slice folder_ranges_after(struct folder_ranges r, struct slice name);
/* As tree_scan_next on the whole tree, but passes over what the ranges do not reach. */
MUST_CHECK enum err folder_ranges_next(struct folder_ranges r, struct tree_scan *w, struct tree_item *out);
