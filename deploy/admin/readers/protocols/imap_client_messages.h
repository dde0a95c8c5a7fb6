/* The messages of a folder by IMAP: their list, and their bodies. */
#pragma once

#include "deploy/admin/readers/protocols/imap_client.h"

/* As reader_ops.list. A message whose size and date the server does not give is listed with 0 for both, and its body
 * fails. */
MUST_CHECK enum err imap_client_list(struct imap_client *c, const struct reader_folder *folder, struct arena *arena,
                                     struct reader_list *out, struct buf *why);
/* As reader_ops.bodies. */
MUST_CHECK enum err imap_client_bodies(struct imap_client *c, const struct reader_message *const *wanted, size_t n,
                                       reader_body_fn fn, void *user, struct buf *why);
/* Whether the open folder has a message with this UID or a higher one now. */
MUST_CHECK enum err imap_client_has_from(struct imap_client *c, uint32_t uid, bool *out, struct buf *why);
