/* Shared by the operations that make or delete folders. */
#pragma once

#include "storage/apply/context/op.h"

/* ERR_LIMIT: may the account have n more nodes? */
MUST_CHECK enum err folder_room(const struct op_context *ox, const struct op_account *a, size_t n);
/* A UIDVALIDITY that no mailbox of the account has had. The caller has asked folder_room. */
MUST_CHECK enum err folder_next_uidvalidity(const struct op_context *ox, struct op_account *a, uint32_t *out);
/* Makes the account's future UIDVALIDITY values exceed `floor`, which stands for the earlier users of its address.
 * This function and the next do nothing below LEVEL_UIDVALIDITY_FLOOR. */
void folder_floor_set(const struct op_context *ox, struct op_account *a, uint32_t floor);
/* Also gives a new UIDVALIDITY to each folder whose value does not exceed `floor`, unless the account is remote. The
 * operation must not have loaded any mailbox. */
MUST_CHECK enum err folder_floor_renew(struct op_context *ox, struct op_account *a, uint32_t floor);
/* The node whose rights count for new folders on a path: the nearest mailbox above its last component, or the root
 * (RFC 4314, 4). depth: the components that exist. */
MUST_CHECK enum err folder_nearest(struct op_context *ox, const struct op_account *a, const struct name_path *path,
                                   size_t depth, uint32_t *out_node);
/* Whether the request may put folders below that node. ERR_PERM: a guest lacks the right. ERR_LIMIT: the account has no
 * room for the rights of n new ones, which are added to *io_rows. */
MUST_CHECK enum err folder_may_make(struct op_context *ox, const struct op_account *a, uint32_t nearest, size_t n,
                                    size_t *io_rows);
/* Makes a mailbox at a node of the tree, with its parent's rights. node 0: also makes the node (the caller has asked
 * folder_room); else the node was \NoSelect. */
MUST_CHECK enum err folder_make(struct op_context *ox, struct op_account *a, uint32_t parent, struct slice name,
                                uint32_t node, uint32_t special_use, struct op_mailbox **out);
/* Makes the missing parents of a path, from `depth` on, as mailboxes. *io_parent is the node that they begin below, and
 * then the last one's. */
MUST_CHECK enum err folder_make_parents(struct op_context *ox, struct op_account *a, const struct name_path *path,
                                        size_t depth, uint32_t *io_parent);

/* Where a name lies in the folder tree. */
struct folder_place {
    struct name_path path;
    size_t depth; /* components that exist */
    struct tree_entry at;
    uint32_t parent;
    bool is_private;  /* the folders that are made start without rights: what returns to them may have been private */
    bool is_imported; /* the source says which use the folder has, and its name brings none (folder_use.h) */
};

/* Fills in the rest for the place's path. */
MUST_CHECK enum err folder_place_find(struct op_context *ox, const struct op_account *a, struct folder_place *place);
bool folder_place_has_mailbox(const struct folder_place *place);
/* Makes a mailbox at a place that has none, with the parents that are missing. The caller has asked folder_room. */
MUST_CHECK enum err folder_make_at(struct op_context *ox, struct op_account *a, const struct folder_place *place,
                                   uint32_t special_use, struct op_mailbox **out);
/* The same by name, with a subscription if there is room for it. The mailbox may exist if this entry has made it as the
 * parent of another. */
MUST_CHECK enum err folder_make_subscribed(struct op_context *ox, struct op_account *a, struct slice name,
                                           uint32_t special_use, struct op_mailbox **out);
/* As folder_make_subscribed, but the folders that are made start without rights. */
MUST_CHECK enum err folder_make_private(struct op_context *ox, struct op_account *a, struct slice name,
                                        struct op_mailbox **out);
/* Hides a mailbox with this name, frees its quota and hands it to OpPurge. The tree is the caller's. Its messages are
 * kept if the entry says so, unless they are copies of a source's. */
MUST_CHECK enum err folder_hide(struct op_context *ox, struct op_mailbox *m, struct slice name);
