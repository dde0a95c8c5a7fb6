/* QUOTA (RFC 9208). An account has one quota root, whose name is empty. All its mailboxes belong to it, unless it has
 * no limit. */
#pragma once

#include "frontend/imap/mailboxes/imap_status.h"
#include "frontend/imap/session/imap_session.h"

/* The answer lies in the arena. */
MUST_CHECK enum err imap_quota_read(struct imap_session *s, struct arena *arena, const Pb__ReadAccountResult **out);
/* "* QUOTA "" (STORAGE 10 512)" CRLF */
void imap_out_quota(struct imap_out *o, const Pb__ReadAccountResult *account);
/* ERR_QUOTA: these messages of the selected mailbox cannot all fit into the account of `to`. Storage still checks each
 * step. A guest who may not insert there is refused as by COPY. */
MUST_CHECK enum err imap_quota_check_room(struct imap_session *s, const struct imap_location *to,
                                          const struct uidset *uids);
/* Sets deleted_bytes of each mailbox, if one of the items needs it. */
MUST_CHECK enum err imap_quota_measure_deleted(struct imap_session *s, struct account_ref *account,
                                               const struct imap_status_items *items, Pb__MailboxInfo *const *mailboxes,
                                               size_t n);
