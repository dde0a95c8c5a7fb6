/* What the operations that make folders share. */
#ifndef STORAGE_APPLY_FOLDER_OP_H
#define STORAGE_APPLY_FOLDER_OP_H

#include "storage/apply/op.h"

#ifdef __cplusplus
extern "C" {
#endif

/* ERR_LIMIT: may the account have n more nodes? */
MUST_CHECK enum err folder_room(const struct op_context *ox, const struct op_account *a, size_t n);
/* Makes a mailbox at a node of the tree. node 0: also makes the node (the caller has asked folder_room); else the node
 * was \NoSelect. */
MUST_CHECK enum err folder_make(struct op_context *ox, struct op_account *a, uint32_t parent, struct slice name,
                                uint32_t node, uint32_t special_use, struct op_mailbox **out);
/* Makes the missing components [depth, upto) of a path, as mailboxes. *io_parent is the node that they begin below, and
 * then the last one's. */
MUST_CHECK enum err folder_make_parents(struct op_context *ox, struct op_account *a, const struct name_path *path,
                                        size_t depth, size_t upto, uint32_t *io_parent);

#ifdef __cplusplus
}
#endif

#endif /* STORAGE_APPLY_FOLDER_OP_H */
