/* Mailboxes as a guest is told of them. */
#pragma once

#include "storage/mailbox/access.h"
#include "storage/mailbox/info.h"

/* Sets the rights, and leaves out the counters without RIGHT_READ. It always leaves out what is the owner's own matter:
 * the special use, the subscription, and whether there are children. */
void guest_info_mask(uint32_t rights, Pb__MailboxInfo *io);
/* As info_list: the folders with RIGHT_LOOKUP, and as \NoSelect the others that lie above one of them. Only these count
 * as children. ERR_INVAL: `after` is no place, or `skip` is not 0. */
MUST_CHECK enum err guest_info_list(const struct store *s, const struct guest *g, const struct account_row *acct,
                                    struct arena *arena, struct info_page *page);
