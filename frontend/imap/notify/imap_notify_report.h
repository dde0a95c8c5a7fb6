/* NOTIFY reads what has changed in the watched accounts (ReadFolderChanges), and reports what the client wants of it.
 * These functions block their fiber. */
#pragma once

#include "frontend/imap/notify/imap_notify_spec.h"
#include "frontend/imap/session/imap_session.h"

/* The work of the command. Accounts that stay watched keep their positions, so no event falls between two commands.
 * After an error the earlier NOTIFY still holds, unless it has overflowed. */
MUST_CHECK enum err imap_notify_set(struct imap_session *s, const struct imap_notify_spec *spec);

enum imap_notify_when {
    IMAP_NOTIFY_HINTED, /* reads the accounts whose hints are ahead */
    IMAP_NOTIFY_ASK,    /* reads all */
};
/* Takes any session. An account that does not answer is asked again by a timer. */
void imap_notify_report(struct imap_session *s, enum imap_notify_when when);
