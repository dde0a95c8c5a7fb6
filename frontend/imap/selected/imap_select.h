/* Shared by SELECT and EXAMINE (RFC 3501, 6.3.1). */
#pragma once

#include "frontend/imap/session/imap_session.h"

struct imap_select_args {
    char *name;
    bool condstore;
    /* The QRESYNC parameter: what the client has in its cache. */
    uint32_t uidvalidity; /* 0: there is no such parameter */
    uint64_t modseq;
    struct imap_set known; /* no ranges: all UIDs */
};

/* SP mailbox [SP "(" select-param *(SP select-param) ")"], as struct imap_select_args. */
bool imap_parse_select(struct imap_cursor *c, struct imap_command *cmd);
/* Leaves the mailbox that is selected, opens the named one, and says all that SELECT says. */
MUST_CHECK enum err imap_select(struct imap_session *s, struct imap_command *cmd, bool read_only);
/* The same in state authenticated, without a tagged reply. */
MUST_CHECK enum err imap_open_mailbox(struct imap_session *s, const char *name, bool read_only);
/* Leaves the selected mailbox, if there is one, without expunging. */
void imap_unselect(struct imap_session *s);
/* Frees what imap_open_mailbox made. For the end of the connection: the state stays. */
void imap_close_mailbox(struct imap_session *s);

/* The selected mailbox's name, counters and rights as they are now, in the arena. */
MUST_CHECK enum err imap_selected_info(struct imap_session *s, struct arena *arena, const Pb__MailboxInfo **out);

/* The pages of a mailbox's UIDs after the first one, which said next_uid (0: it was the last). ERR_LIMIT: more gaps
 * than IMAP_UID_RUNS_MAX. */
MUST_CHECK enum err imap_read_uids(struct imap_session *s, struct account_ref *account, const Pb__MailboxInfo *info,
                                   uint32_t next_uid, struct uidset *io);
/* For new UIDs of the view (imap_view_mark_recent): those that no session has seen yet are \Recent in this one and,
 * unless it only reads, in no other (RFC 3501, 2.3.2). */
MUST_CHECK enum err imap_claim_recent(struct imap_session *s, struct imap_view *v, const Pb__MailboxInfo *info);
