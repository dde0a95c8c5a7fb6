#include "frontend/imap/mailboxes/imap_status.h"
#include "frontend/imap_syntax/imap_objectid.h"

static void mailboxid_format(struct imap_out *o, const Pb__MailboxInfo *info, const struct imap_limits *limits)
{
    (void)limits;
    imap_out_objectid(o, 'F', slice_make(info->objectid.data, info->objectid.len));
}

/* RFC 8474 */
IMAP_STATUS_ITEM(mailboxid) = {
    .name = "MAILBOXID",
    .position = 11,
    .capability = "OBJECTID",
    .format = mailboxid_format,
};
