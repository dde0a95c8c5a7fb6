/* When a client hears of changes that it has not made: before a tagged reply, during IDLE, and with NOTIFY at any time.
 * imap_sync.h reports those of the selected mailbox, notify/ those of all others. */
#pragma once

#include "frontend/imap/session/imap_session.h"

/* Between a command's work and its tagged reply, which it may change. */
void imap_updates_after(struct imap_session *s, struct imap_command *cmd);
/* Before IDLE begins: asks storage for all that is new. */
MUST_CHECK enum err imap_updates_idle(struct imap_session *s);
/* A hint or a timer has woken the session while no command runs. */
void imap_updates_wake(struct imap_session *s);
