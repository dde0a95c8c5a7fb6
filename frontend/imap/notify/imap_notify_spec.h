/* The arguments of NOTIFY (RFC 5465, 8): which events of which mailboxes a client wants. Pure. */
#pragma once

#include "frontend/imap/content/imap_fetch_parse.h"
#include "frontend/imap_syntax/imap_mailbox_filter.h"

#define IMAP_NOTIFY_NEW (1u << 0)
#define IMAP_NOTIFY_EXPUNGE (1u << 1) /* always together with IMAP_NOTIFY_NEW */
#define IMAP_NOTIFY_FLAGS (1u << 2)   /* only with these two */
#define IMAP_NOTIFY_ANNOTATION (1u << 3)
#define IMAP_NOTIFY_NAME (1u << 4)
#define IMAP_NOTIFY_SUBSCRIPTION (1u << 5)
#define IMAP_NOTIFY_METADATA (1u << 6)
#define IMAP_NOTIFY_SERVER_METADATA (1u << 7)
#define IMAP_NOTIFY_UNKNOWN (1u << 8)

#define IMAP_NOTIFY_UNSUPPORTED (IMAP_NOTIFY_ANNOTATION | IMAP_NOTIFY_UNKNOWN)
/* All others, as the response code lists them. */
#define IMAP_NOTIFY_BADEVENT                                                                                           \
    "BADEVENT (MessageNew MessageExpunge FlagChange MailboxName SubscriptionChange MailboxMetadataChange "             \
    "ServerMetadataChange)"

struct imap_notify_group {
    struct imap_mailbox_filter filter;
    unsigned events;
    struct imap_notify_group *next;
};

/* All zero is NOTIFY NONE. What it points to lies in the cursor's text and arena. */
struct imap_notify_spec {
    struct slice text;                /* that it was parsed from */
    bool status;                      /* the STATUS indicator */
    unsigned events;                  /* of all groups together */
    struct imap_notify_group *others; /* the groups for mailboxes that are not selected */
    size_t cost;                      /* of matching a name with them: one for each group and each name */

    bool has_selected;
    bool delayed;
    unsigned selected;        /* the events of the selected mailbox */
    struct imap_fetch *fetch; /* for its new messages; NULL: nothing */
};

/* All that follows the command's name. */
bool imap_parse_notify(struct imap_cursor *c, struct imap_notify_spec *out);

/* The events that are wanted of a mailbox that is not selected. The arguments are imap_mailbox_filter_has's. */
unsigned imap_notify_events(const struct imap_notify_spec *spec, const char *name, bool own, bool subscribed);
/* The events of the groups that name a mailbox below this one, or that want those which are subscribed. */
unsigned imap_notify_events_below(const struct imap_notify_spec *spec, const char *name, bool subscribed);
