#include "frontend/imap/mailboxes/imap_status.h"

/* RFC 7889: one limit for all mailboxes, which CAPABILITY tells, too. */
static void appendlimit_format(struct imap_out *o, const Pb__MailboxInfo *info, const struct imap_limits *limits)
{
    (void)info;
    imap_out_u64(o, limits->message_bytes_max);
}

IMAP_STATUS_ITEM(appendlimit) = {
    .name = "APPENDLIMIT",
    .position = 10,
    .format = appendlimit_format,
};
