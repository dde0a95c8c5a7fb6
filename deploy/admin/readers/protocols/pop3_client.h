/* The UIDLs and the order of INBOX, from a source's POP3 server. It uses TOP and never RETR, which sets \Seen. */
#pragma once

#include "deploy/admin/readers/protocols/imap_client.h"

/* As reader_ops.pop3. INBOX is the open folder of the IMAP client. */
MUST_CHECK enum err pop3_client_uidls(struct imap_client *imap, struct reader_list *inbox, struct arena *arena,
                                      struct buf *why);
