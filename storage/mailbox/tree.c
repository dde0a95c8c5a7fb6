#include "storage/mailbox/tree.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define ENTRY_BYTES 8

static void child_key(struct key *k, const struct store *s, struct account_id a, uint32_t parent, struct slice name)
{
    key_mailbox(k, s, a, ACCOUNT_TREE, parent);
    key_bytes(k, name.p, name.n);
}

static enum err entry_decode(struct slice v, struct tree_entry *out)
{
    if (v.n != ENTRY_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    out->node = get_le32(v.p);
    out->mailbox = get_le32(v.p + 4);
    if (out->node == 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

enum err tree_child(const struct store *s, struct account_id a, uint32_t parent, struct slice name,
                    struct tree_entry *out)
{
    struct key k;
    struct slice v;
    struct tree_entry entry;
    child_key(&k, s, a, parent, name);
    TRY(store_get(s, &k, &v));
    TRY(entry_decode(v, &entry));
    *out = entry;
    return OK;
}

enum err tree_descend(const struct store *s, struct account_id a, const struct name_path *path, size_t *out_depth,
                      struct tree_entry *out, uint32_t *out_parent)
{
    struct tree_entry at = {0, 0};
    uint32_t parent = 0;
    size_t depth = 0;
    while (depth < path->n) {
        struct tree_entry next;
        enum err e = tree_child(s, a, at.node, path->part[depth], &next);
        if (e == ERR_NOTFOUND) {
            break;
        }
        TRY(e);
        parent = at.node;
        at = next;
        depth++;
    }
    *out_depth = depth;
    *out = at;
    *out_parent = parent;
    return OK;
}

enum err tree_find(const struct store *s, struct account_id a, const struct name_path *path, struct tree_entry *out,
                   uint32_t *out_parent)
{
    size_t depth;
    struct tree_entry entry;
    uint32_t parent;
    TRY(tree_descend(s, a, path, &depth, &entry, &parent));
    if (depth < path->n) {
        return ERR_NOTFOUND;
    }
    *out = entry;
    *out_parent = parent;
    return OK;
}

enum err tree_has_children(const struct store *s, struct account_id a, uint32_t node, bool *out)
{
    struct key k;
    bool empty;
    key_mailbox(&k, s, a, ACCOUNT_TREE, node);
    TRY(store_range_empty(s, &k, &empty));
    *out = !empty;
    return OK;
}

/* --- the way up --- */

static enum err node_up(const struct store *s, struct account_id a, uint32_t node, uint32_t *out_parent,
                        struct slice *out_name)
{
    struct key k;
    struct slice v;
    key_mailbox(&k, s, a, ACCOUNT_NODES, node);
    TRY(store_required(store_get(s, &k, &v)));
    if (v.n <= 4 || v.n > 4 + NAME_COMPONENT_BYTES_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out_parent = get_le32(v.p);
    *out_name = slice_sub(v, 4, v.n);
    return OK;
}

enum err tree_parent(const struct store *s, struct account_id a, uint32_t node, uint32_t *out)
{
    struct slice name;
    return node_up(s, a, node, out, &name);
}

enum err tree_path(const struct store *s, struct account_id a, uint32_t node, struct buf *out)
{
    struct slice part[NAME_DEPTH_MAX];
    size_t n = 0;
    while (node != 0) {
        if (n == NAME_DEPTH_MAX) {
            return ERR_HERE(ERR_CORRUPT);
        }
        TRY(node_up(s, a, node, &node, &part[n]));
        n++;
    }
    while (n > 0) {
        TRY(buf_append_slice(out, part[--n]));
        if (n > 0) {
            TRY(buf_append_u8(out, '/'));
        }
    }
    return OK;
}

enum err tree_is_below(const struct store *s, struct account_id a, uint32_t node, uint32_t under, bool *out)
{
    for (size_t up = 0; up <= NAME_DEPTH_MAX; up++) {
        struct slice name;
        if (node == under || node == 0) {
            *out = node == under;
            return OK;
        }
        TRY(node_up(s, a, node, &node, &name));
    }
    return ERR_HERE(ERR_CORRUPT);
}

/* --- changes --- */

enum err tree_put(const struct store *s, struct account_id a, uint32_t parent, struct slice name,
                  struct tree_entry entry)
{
    struct key k;
    uint8_t v[4 + NAME_COMPONENT_BYTES_MAX];
    child_key(&k, s, a, parent, name);
    put_le32(v, entry.node);
    put_le32(v + 4, entry.mailbox);
    TRY(store_put(s, &k, slice_make(v, ENTRY_BYTES)));
    ASSERT(name.n > 0 && name.n <= NAME_COMPONENT_BYTES_MAX);
    key_mailbox(&k, s, a, ACCOUNT_NODES, entry.node);
    put_le32(v, parent);
    memcpy(v + 4, name.p, name.n);
    return store_put(s, &k, slice_make(v, 4 + name.n));
}

enum err tree_del(const struct store *s, struct account_id a, uint32_t parent, struct slice name, uint32_t node)
{
    struct key k;
    child_key(&k, s, a, parent, name);
    TRY(store_del_must(s, &k));
    key_mailbox(&k, s, a, ACCOUNT_NODES, node);
    return store_del_must(s, &k);
}

/* --- walking --- */

void tree_scan_open(struct tree_scan *w, const struct store *s, struct account_id a, uint32_t root)
{
    w->store = s;
    w->account = a;
    w->root = root;
}

void tree_scan_close(struct tree_scan *w)
{
    for (size_t i = 0; i <= NAME_DEPTH_MAX; i++) {
        scan_close(&w->levels[i].scan);
    }
}

/* Goes down to the first child of a node whose name is not before `from`, if there is one. A level keeps its cursor for
 * the next node. */
static enum err walk_descend(struct tree_scan *w, uint32_t node, size_t path_bytes, struct slice from)
{
    struct tree_level *l = &w->levels[w->depth];
    struct key k;
    key_mailbox(&l->scan.prefix, w->store, w->account, ACCOUNT_TREE, node);
    if (l->scan.c == NULL) {
        k = l->scan.prefix;
        TRY(scan_open(&l->scan, w->store, &k));
    }
    child_key(&k, w->store, w->account, node, from);
    enum err e = scan_seek(&l->scan, &k, &l->name, &l->value);
    w->begun = true;
    l->path_bytes = path_bytes;
    l->waiting = e == OK;
    w->depth += l->waiting;
    return store_optional(e);
}

/* Gives out the child that waits in the deepest level, and goes down to its own children from `from` on. */
static enum err walk_take(struct tree_scan *w, struct slice from, struct tree_item *out)
{
    struct tree_level *l = &w->levels[w->depth - 1];
    struct tree_item item = {.depth = w->depth};
    if (l->name.n == 0 || l->name.n > NAME_COMPONENT_BYTES_MAX || w->depth > NAME_DEPTH_MAX ||
        w->given == TREE_NODES_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(entry_decode(l->value, &item.entry));
    l->waiting = false;
    w->given++;
    memcpy(w->path + l->path_bytes, l->name.p, l->name.n);
    item.path = slice_make(w->path, l->path_bytes + l->name.n);
    w->path[item.path.n] = '/';
    TRY(walk_descend(w, item.entry.node, item.path.n + 1, from));
    item.has_children = w->depth > item.depth;
    *out = item;
    return OK;
}

enum err tree_scan_skip(struct tree_scan *w, const struct name_path *path)
{
    TRY(walk_descend(w, w->root, 0, path->part[0]));
    for (size_t i = 0; i < path->n && w->depth == i + 1 && slice_eq(w->levels[i].name, path->part[i]); i++) {
        struct tree_item passed;
        TRY(walk_take(w, i + 1 < path->n ? path->part[i + 1] : slice_str(""), &passed));
    }
    return OK;
}

void tree_scan_leave(struct tree_scan *w, size_t depth)
{
    w->depth = size_min(w->depth, depth);
}

enum err tree_scan_seek(struct tree_scan *w, size_t depth, struct slice from)
{
    struct tree_level *l = &w->levels[depth - 1];
    struct key k = l->scan.prefix;
    key_bytes(&k, from.p, from.n);
    enum err e = scan_seek(&l->scan, &k, &l->name, &l->value);
    l->waiting = e == OK;
    w->depth = depth - 1 + l->waiting;
    return store_optional(e);
}

enum err tree_scan_next(struct tree_scan *w, struct tree_item *out)
{
    if (!w->begun) {
        TRY(walk_descend(w, w->root, 0, slice_str("")));
    }
    for (; w->depth > 0; w->depth--) {
        struct tree_level *l = &w->levels[w->depth - 1];
        enum err e = l->waiting ? OK : scan_next(&l->scan, &l->name, &l->value);
        if (e != ERR_NOTFOUND) {
            TRY(e);
            return walk_take(w, slice_str(""), out);
        }
    }
    return ERR_NOTFOUND;
}
