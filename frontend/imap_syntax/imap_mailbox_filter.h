/* Which mailboxes a command is about: filter-mailboxes of NOTIFY (RFC 5465, 6) and of ESEARCH (RFC 7377, 2.2). Pure. */
#pragma once

#include "frontend/imap_syntax/imap_parse.h"

enum imap_filter_kind {
    IMAP_FILTER_SELECTED,
    IMAP_FILTER_SELECTED_DELAYED, /* NOTIFY only */
    IMAP_FILTER_INBOXES,
    IMAP_FILTER_PERSONAL,
    IMAP_FILTER_SUBSCRIBED,
    IMAP_FILTER_SUBTREE,
    IMAP_FILTER_SUBTREE_ONE, /* ESEARCH only */
    IMAP_FILTER_MAILBOXES
};

struct imap_mailbox_filter {
    enum imap_filter_kind kind;
    /* For the last three kinds: in the arena, as imap_parse_mailbox gives them. A name that is not ASCII is there in
     * its normal forms as well, by which other commands find a folder too. */
    char **names;
    size_t n_names;
};

/* One filter, of any kind: the caller refuses the kind that its command lacks. */
bool imap_parse_mailbox_filter(struct imap_cursor *c, struct imap_mailbox_filter *out);

/* Whether the filter takes in a mailbox. name: as the client knows it, in UTF-8. own: it is no other user's. False for
 * the two kinds that mean the selected mailbox. The cost grows with the number of names. */
bool imap_mailbox_filter_has(const struct imap_mailbox_filter *f, const char *name, bool own, bool subscribed);
/* Whether the filter is a subtree that may have mailboxes below this name. */
bool imap_mailbox_filter_meets(const struct imap_mailbox_filter *f, const char *path);
