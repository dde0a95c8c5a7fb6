/* The folder tree of an account: (parent node, name) -> node and mailbox, and node -> (parent node, name) for the way
 * up. A node without a mailbox is \NoSelect. Renaming moves one node: its children come along. Node 0 is the root. */
#pragma once

#include "storage/mailbox/key.h"
#include "storage/mailbox/name.h"

#define TREE_NODES_MAX 12000      /* of an account */
#define TREE_NODES_FIRST_MAX 5000 /* below LEVEL_FOLDERS */

struct tree_entry {
    uint32_t node;
    uint32_t mailbox; /* 0 = \NoSelect */
};

/* One component below a node. ERR_NOTFOUND. */
MUST_CHECK enum err tree_child(const struct store *s, struct account_id a, uint32_t parent, struct slice name,
                               struct tree_entry *out);
/* Goes down as far as the path exists: *out_depth components were found, the last one's entry and its parent are given
 * (entry 0 at depth 0). */
MUST_CHECK enum err tree_descend(const struct store *s, struct account_id a, const struct name_path *path,
                                 size_t *out_depth, struct tree_entry *out, uint32_t *out_parent);
/* The whole path. ERR_NOTFOUND. */
MUST_CHECK enum err tree_find(const struct store *s, struct account_id a, const struct name_path *path,
                              struct tree_entry *out, uint32_t *out_parent);
MUST_CHECK enum err tree_has_children(const struct store *s, struct account_id a, uint32_t node, bool *out);
/* 0 for a folder at the top. ERR_CORRUPT when there is no such node. */
MUST_CHECK enum err tree_parent(const struct store *s, struct account_id a, uint32_t node, uint32_t *out);
/* Appends the full name of a node. ERR_CORRUPT when the way up does not end. */
MUST_CHECK enum err tree_path(const struct store *s, struct account_id a, uint32_t node, struct buf *out);
/* Is `node` `under`, or below it? */
MUST_CHECK enum err tree_is_below(const struct store *s, struct account_id a, uint32_t node, uint32_t under, bool *out);

MUST_CHECK enum err tree_put(const struct store *s, struct account_id a, uint32_t parent, struct slice name,
                             struct tree_entry entry);
MUST_CHECK enum err tree_del(const struct store *s, struct account_id a, uint32_t parent, struct slice name,
                             uint32_t node);

struct tree_item {
    struct tree_entry entry;
    struct slice path; /* the name below the walk's root; valid until the next step */
    size_t depth;      /* components in path */
    bool has_children;
};

/* Steps through the nodes below a root: parents before children, siblings in the order of their names. */
struct tree_scan {
    const struct store *store;
    struct account_id account;
    struct tree_level {
        struct scan scan;   /* over the children of one node */
        size_t path_bytes;  /* of that node's path, with the separator */
        bool waiting;       /* the scan stands at a child that has not been given out: */
        struct slice name;  /* its name */
        struct slice value; /* and its row */
    } levels[NAME_DEPTH_MAX + 1];
    size_t depth;  /* levels in use */
    uint32_t root; /* 0: the whole tree */
    uint32_t given;
    bool begun;
    uint8_t path[NAME_BYTES_MAX + 1];
};

/* w is all zero before. The store must not change until the walk is closed. */
void tree_scan_open(struct tree_scan *w, const struct store *s, struct account_id a, uint32_t root);
/* Before the first step: makes the walk begin behind the place of this path, whether or not it exists. */
MUST_CHECK enum err tree_scan_skip(struct tree_scan *w, const struct name_path *path);
/* ERR_NOTFOUND at the end. */
MUST_CHECK enum err tree_scan_next(struct tree_scan *w, struct tree_item *out);
/* Passes over all that lies below the last item's ancestor at this depth, or below the item itself. 0 ends the walk. */
void tree_scan_leave(struct tree_scan *w, size_t depth);
/* Goes on with the first sibling of the last item, which had this depth, whose name is not before `from`. */
MUST_CHECK enum err tree_scan_seek(struct tree_scan *w, size_t depth, struct slice from);
void tree_scan_close(struct tree_scan *w);
