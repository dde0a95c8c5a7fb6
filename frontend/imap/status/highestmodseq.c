#include "frontend/imap/mailboxes/imap_status.h"

static void highestmodseq_format(struct imap_out *o, const Pb__MailboxInfo *info, const struct imap_limits *limits)
{
    (void)limits;
    imap_out_u64(o, info->highestmodseq);
}

IMAP_STATUS_ITEM(highestmodseq) = {
    .name = "HIGHESTMODSEQ",
    .position = 7,
    .condstore = true,
    .format = highestmodseq_format,
};
