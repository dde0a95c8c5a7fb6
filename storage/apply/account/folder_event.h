/* Operations record here what happens to an account's folders, for NOTIFY (storage/mailbox/folder_log.h). An event has
 * the folder's name, attributes and rights as they are at the call, so a reader needs nothing that may have changed
 * since. Each function takes the entry's MODSEQ of the account. Below LEVEL_NOTIFY they do nothing. For commit only. */
#pragma once

#include "storage/apply/context/op.h"

/* After a folder was made. */
MUST_CHECK enum err folder_event_made(struct op_context *ox, struct op_account *a, uint32_t node);
/* After a child of the node was made or deleted, while that has its rights. Nothing for node 0. */
MUST_CHECK enum err folder_event_child(struct op_context *ox, struct op_account *a, uint32_t node, uint32_t child);
/* Before a folder and its rights are deleted. */
MUST_CHECK enum err folder_event_deleting(struct op_context *ox, struct op_account *a, uint32_t node);
/* The others come after the change. */
MUST_CHECK enum err folder_event_renamed(struct op_context *ox, struct op_account *a, uint32_t node,
                                         const struct name_path *old_name);
MUST_CHECK enum err folder_event_subscription(struct op_context *ox, struct op_account *a, struct slice name);
/* Node 0 is the server. */
MUST_CHECK enum err folder_event_metadata(struct op_context *ox, struct op_account *a, uint32_t node, char **entries,
                                          size_t n);
/* Nothing for node 0. */
MUST_CHECK enum err folder_event_rights(struct op_context *ox, struct op_account *a, uint32_t node, uint64_t grantee,
                                        uint32_t old_rights);
/* The account has a pointer to another owner. */
MUST_CHECK enum err folder_event_owners(struct op_context *ox, struct op_account *a);
