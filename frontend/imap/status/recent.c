#include "frontend/imap/mailboxes/imap_status.h"

static void recent_format(struct imap_out *o, const Pb__MailboxInfo *info, const struct imap_limits *limits)
{
    (void)limits;
    imap_out_u64(o, info->recent);
}

IMAP_STATUS_ITEM(recent) = {
    .name = "RECENT",
    .position = 2,
    .format = recent_format,
};
