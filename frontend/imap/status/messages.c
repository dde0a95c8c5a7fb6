#include "frontend/imap/mailboxes/imap_status.h"

static void messages_format(struct imap_out *o, const Pb__MailboxInfo *info, const struct imap_limits *limits)
{
    (void)limits;
    imap_out_u64(o, info->messages);
}

IMAP_STATUS_ITEM(messages) = {
    .name = "MESSAGES",
    .position = 1,
    .format = messages_format,
};
