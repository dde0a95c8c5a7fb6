#include "frontend/imap/mailboxes/imap_status.h"

static void deleted_format(struct imap_out *o, const Pb__MailboxInfo *info, const struct imap_limits *limits)
{
    (void)limits;
    imap_out_u64(o, info->deleted);
}

IMAP_STATUS_ITEM(deleted) = {
    .name = "DELETED",
    .position = 6,
    .format = deleted_format,
};
