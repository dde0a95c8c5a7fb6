#include "frontend/imap/mailboxes/imap_status.h"

static void uidvalidity_format(struct imap_out *o, const Pb__MailboxInfo *info, const struct imap_limits *limits)
{
    (void)limits;
    imap_out_u64(o, info->uidvalidity);
}

IMAP_STATUS_ITEM(uidvalidity) = {
    .name = "UIDVALIDITY",
    .position = 4,
    .format = uidvalidity_format,
};
