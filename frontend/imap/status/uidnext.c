#include "frontend/imap/mailboxes/imap_status.h"

static void uidnext_format(struct imap_out *o, const Pb__MailboxInfo *info, const struct imap_limits *limits)
{
    (void)limits;
    imap_out_u64(o, info->uidnext);
}

IMAP_STATUS_ITEM(uidnext) = {
    .name = "UIDNEXT",
    .position = 3,
    .format = uidnext_format,
};
