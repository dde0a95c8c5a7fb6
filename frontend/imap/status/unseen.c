#include "frontend/imap/mailboxes/imap_status.h"

static void unseen_format(struct imap_out *o, const Pb__MailboxInfo *info, const struct imap_limits *limits)
{
    (void)limits;
    imap_out_u64(o, info->unseen);
}

IMAP_STATUS_ITEM(unseen) = {
    .name = "UNSEEN",
    .position = 5,
    .format = unseen_format,
};
