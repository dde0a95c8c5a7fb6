/* A search in storage, step by step: for SEARCH, and for EXPUNGE, STATUS and the undo of a COPY. */
#pragma once

#include "frontend/imap/session/imap_session.h"

/* All UIDs that storage finds in the selected mailbox, and the greatest modseq of them. If the mailbox is ahead of
 * the view, the command ends with a sync. */
MUST_CHECK enum err imap_search_uids(struct imap_session *s, Pb__SearchKey *key, struct uidset *out,
                                     uint64_t *out_modseq);
/* The same UIDs and modseq in any mailbox. */
MUST_CHECK enum err imap_search_mailbox(struct imap_session *s, struct account_ref *account, struct mailbox_id mailbox,
                                        Pb__SearchKey *key, struct uidset *out, uint64_t *out_modseq);
