#include "frontend/imap/mailboxes/imap_status.h"

static void deleted_storage_format(struct imap_out *o, const Pb__MailboxInfo *info, const struct imap_limits *limits)
{
    (void)limits;
    imap_out_u64(o, info->deleted_bytes);
}

/* RFC 9208, 4.1.4: the sum of RFC822.SIZE of the messages with \Deleted. */
IMAP_STATUS_ITEM(deleted_storage) = {
    .name = "DELETED-STORAGE",
    .position = 9,
    .deleted_bytes = true,
    .format = deleted_storage_format,
};
