/* enum err -> what IMAP says (ARCHITECTURE, 10; response codes of RFC 5530). */
#pragma once

#include "proto/base/err.h"

/* What the command was about: decides between codes for the same error. */
enum imap_error_about {
    IMAP_ABOUT_MAILBOX, /* a mailbox by name, or the selected one */
    IMAP_ABOUT_TARGET,  /* the destination of APPEND, COPY, MOVE */
    IMAP_ABOUT_MESSAGE, /* a message's content */
    IMAP_ABOUT_LOGIN
};

struct imap_error {
    const char *code; /* "OVERQUOTA", NULL for none */
    const char *text;
};

/* For imap_cmd.limits. */
#define IMAP_LIMITS_ACL                                                                                                \
    "A limit was exceeded: 500 guests of a user, 500 owners of a guest, or those who share with anyone"
#define IMAP_LIMITS_FOLDERS "A limit was exceeded: 12000 folders, 24000 subscriptions, 16 levels, 255 octets a level"
#define IMAP_LIMITS_KEYWORDS "A limit was exceeded: 1024 keywords a mailbox, 255 octets each, 64000 together"
#define IMAP_LIMITS_LIST "A limit was exceeded: the time for matching patterns; use fewer or simpler ones"
#define IMAP_LIMITS_SEARCH                                                                                             \
    "A limit was exceeded: the work for one large message, or 64 KiB for a search string; use fewer keys"
#define IMAP_LIMITS_MULTISEARCH "A limit was exceeded: 20000 mailboxes, or those of SEARCH; use fewer mailboxes or keys"
#define IMAP_LIMITS_SELECT "A limit was exceeded: 4 million separate ranges of UIDs in a mailbox"

/* e is not OK. Static strings. */
struct imap_error imap_error_of(enum err e, enum imap_error_about about);
