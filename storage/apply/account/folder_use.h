/* Which folders have a special use, from LEVEL_SPECIAL_FOLDERS on: a use follows the known names
 * (proto/mail/special_use.h), and ends below Trash. All of this sees the entry's own changes. */
#pragma once

#include "proto/mail/special_use.h"
#include "storage/apply/context/op.h"

/* Walks the account's tree with io->use set. *out_mailbox: the best folder, or 0. */
MUST_CHECK enum err folder_use_choose(const struct op_context *ox, const struct op_account *a,
                                      struct special_choice *io, uint32_t *out_mailbox);
/* Whether the node is a Trash, or lies below one. */
MUST_CHECK enum err folder_use_in_trash(const struct op_context *ox, const struct op_account *a, uint32_t node,
                                        bool *out);

/* --- for commit --- */

/* Makes the mailbox the only one with the use. */
MUST_CHECK enum err folder_use_give(struct op_context *ox, struct op_mailbox *m, uint32_t use);
/* For a mailbox that has just got its name. A known name brings its use, unless another folder fits better. The usual
 * name also takes the use from a folder without a known name, as after "Sent" was renamed to "Sent 2020". */
MUST_CHECK enum err folder_use_by_name(struct op_context *ox, struct op_mailbox *m);
/* For a node that has just been put below `parent`: in Trash it and its descendants lose their uses, and elsewhere its
 * name counts. */
MUST_CHECK enum err folder_use_renamed(struct op_context *ox, struct op_account *a, uint32_t parent,
                                       struct tree_entry renamed);
