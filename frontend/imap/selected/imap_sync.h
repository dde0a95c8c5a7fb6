/* What happened in the selected mailbox, from storage to the client: ReadSync -> the view -> untagged responses (RFC
 * 3501, 7.3 and 7.4).
 *
 * Changes that NOTIFY has muted are held in the view. Storage is then asked only when a command needs it, and EXISTS is
 * sent even so, since the command's responses use the new numbers. */
#pragma once

#include "frontend/imap/session/imap_session.h"

/* Asks storage for the changes since the view's modseq and reports them: EXPUNGE (only when expunge is set; otherwise
 * they wait in the view), EXISTS, RECENT, FETCH FLAGS. When the mailbox is gone it says BYE and the session ends (still
 * OK), unless the session's own command did it. */
MUST_CHECK enum err imap_sync(struct imap_session *s, bool expunge);
/* The same without expunges and flags, because some programs take the first FETCH response for the answer to their
 * command. Adds the messages with changed flags to the set, which the caller must pass to imap_resync_deferred. */
MUST_CHECK enum err imap_sync_new_messages(struct imap_session *s, struct uidset *io_changed);

/* Brings the view as far as the hints have come, without asking storage: it steps over this session's own changes and
 * those of other mailboxes, and reports the flags that hints carry. False: the rest needs imap_sync. */
bool imap_sync_follow(struct imap_session *s);

/* Before a tagged reply: follows the hints, and syncs if that is not enough or the command asks for it. Errors are
 * left for the next time, except for commands that exist to ask (NOOP): they fail. */
void imap_sync_after(struct imap_session *s, struct imap_command *cmd);

/* Tells the client what waits in view->gone: by EXPUNGE, or with QRESYNC by VANISHED. */
MUST_CHECK enum err imap_announce_expunges(struct imap_session *s);
/* Responses that begin with `head` and list the UIDs; none for an empty set. */
void imap_announce_vanished(struct imap_session *s, const char *head, const struct uidset *uids);
/* Takes the mailbox's keyword table; FLAGS and PERMANENTFLAGS if it is another than the client knows. */
MUST_CHECK enum err imap_announce_keywords(struct imap_session *s, char *const *names, size_t n);
/* Takes a guest's rights; PERMANENTFLAGS, and READ-ONLY or READ-WRITE, if they change with them. */
void imap_announce_rights(struct imap_session *s, uint32_t rights);
/* EXISTS and RECENT if they differ from what was told. */
void imap_announce_exists(struct imap_session *s);
