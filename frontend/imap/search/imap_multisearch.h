/* One search in several mailboxes (MULTISEARCH, RFC 7377). They are searched one after another as they are found, so
 * the command keeps one page of a folder list and one mailbox's matches at a time. */
#pragma once

#include "frontend/imap/search/imap_search.h"
#include "frontend/imap_syntax/imap_mailbox_filter.h"

struct imap_multisearch {
    bool selected;
    struct imap_mailbox_filter *filters; /* the others */
    size_t n_filters;
    struct imap_search search;
};

/* Writes an ESEARCH response for each mailbox that has matches. If a mailbox is selected, imap_search_begin comes
 * first. ERR_LIMIT: more than search_mailboxes_max (imap_limits.h) of the mailboxes have messages. */
MUST_CHECK enum err imap_multisearch_run(struct imap_session *s, const struct imap_command *cmd,
                                         const struct imap_multisearch *a);
