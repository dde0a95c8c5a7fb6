/* What a session keeps from its first NOTIFY on: the command's text, and a position in each account that it watches.
 * Nothing is queued. Hints only wake the session, which then reads what lies behind its positions
 * (imap_notify_report.h). Nothing here blocks. */
#pragma once

#include "frontend/imap/notify/imap_notify_spec.h"
#include "frontend/imap/session/imap_session.h"
#include "frontend/net/loop.h"
#include "proto/schema/folder_changes.pb-c.h"

/* The session's own account, or that of an owner who shares with it. */
struct imap_notify_source {
    struct imap_notify_source *next;
    struct account_ref account;
    struct backend_watch *watch;
    Pb__FolderPosition position; /* all zero until storage has answered */
    bool due;                    /* it has to be read though no hint says so */
    bool visible;                /* the session may list a folder of it, or could earlier */

    /* Changes of the selected mailbox get no STATUS. If the client leaves it before it has heard of them, they do. */
    uint64_t skipped_modseq; /* the last of those changes */
    uint64_t left_mailbox;   /* as in ReadFolderChanges */
    uint64_t left_modseq;
};

struct imap_notify {
    struct loop_timer timer; /* wakes the session where no hint will */
    struct conn_handle *conn;
    struct imap_notify_source *sources; /* the session's own account is the first; NULL: only the selected mailbox */
    bool owners_due;                    /* an event has said that there may be another owner */
    bool delayed;                       /* selected-delayed */
    bool fetches;                       /* MessageNew has attributes */
    /* The parsed form would take kilobytes, so the text is parsed again for each report. Empty: NOTIFY NONE. */
    uint8_t *text;
    size_t text_bytes;
    unsigned enabled; /* as it was at the command: it decides how names are written */
};

/* Makes s->notify if there is none. ERR_NOMEM. */
MUST_CHECK enum err imap_notify_open(struct imap_session *s);
/* The session is as before its first NOTIFY. */
void imap_notify_free(struct imap_session *s);
/* From now on these events count. The sources stay. ERR_NOMEM: nothing has changed. */
MUST_CHECK enum err imap_notify_keep(struct imap_session *s, const struct imap_notify_spec *spec);
/* What was kept, in the arena. ERR_NOMEM. */
MUST_CHECK enum err imap_notify_recall(const struct imap_session *s, struct arena *arena, struct imap_notify_spec *out);
/* NOTIFY NONE, and the response that tells the client so (RFC 5465, 5.8). */
void imap_notify_overflow(struct imap_session *s, const char *text);

/* Watches the account, unless it is watched already. A new source is the last one, and due. ERR_NOMEM. */
MUST_CHECK enum err imap_notify_watch(struct imap_session *s, const struct account_ref *account);
/* Ends the watch of the source that the link points to, and takes it out of the list. */
void imap_notify_unwatch(struct imap_notify_source **link);
/* The session gets an event at that time or earlier. */
void imap_notify_wake_in(struct imap_session *s, uint64_t ms);

/* These three take any session. */
bool imap_notify_expunges_at_once(const struct imap_session *s);
/* Before the view goes. */
void imap_notify_unselect(struct imap_session *s);
/* True: the client is not reading, so there is no report now. The session is woken again, or has overflowed. */
bool imap_notify_postpone(struct imap_session *s);
