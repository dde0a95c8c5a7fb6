#include "frontend/imap/mailboxes/imap_status.h"

static void size_format(struct imap_out *o, const Pb__MailboxInfo *info, const struct imap_limits *limits)
{
    (void)limits;
    imap_out_u64(o, info->size_bytes);
}

IMAP_STATUS_ITEM(size) = {
    .name = "SIZE",
    .position = 8,
    .capability = "STATUS=SIZE", /* RFC 8438 */
    .format = size_format,
};
