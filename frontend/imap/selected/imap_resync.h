/* QRESYNC (RFC 7162, 3.2): what has changed in the selected mailbox after a MODSEQ that lies before the view. */
#pragma once

#include "frontend/imap/session/imap_session.h"

/* After imap_select: answers its QRESYNC parameter, if it has one. After an error no mailbox is selected. */
MUST_CHECK enum err imap_resync_selected(struct imap_session *s, struct imap_command *cmd);
/* VANISHED (EARLIER) for the UIDs of the set that were expunged after `since`. "*" is UIDNEXT - 1. */
MUST_CHECK enum err imap_resync_vanished(struct imap_session *s, const struct imap_set *set, uint64_t since);
/* Reports the flags that the view has held back, unless they are still muted. */
MUST_CHECK enum err imap_resync_flags(struct imap_session *s);
/* Reports the flags that imap_sync_new_messages has left out. `since` is the view's MODSEQ before that call. If storage
 * does not answer, the next sync starts from there again. */
void imap_resync_deferred(struct imap_session *s, const struct uidset *changed, uint64_t since);

/* Tells a client with QRESYNC the MODSEQ to resynchronise from, if it would keep another one: a lower one after
 * VANISHED, or a higher one from a FETCH that came while changes were held back. The code goes into cmd's reply if
 * that has room for it, else into an untagged OK. cmd may be NULL. */
void imap_resync_tell_modseq(struct imap_session *s, struct imap_command *cmd);
