/* The answer to SEARCH, SORT and ESEARCH: the plain response, or ESEARCH (RFC 4731) with what RETURN asks for, and the
 * saved result "$" (RFC 5182). */
#pragma once

#include "frontend/imap/search/imap_search.h"

/* What a search found in one mailbox. */
struct imap_matches {
    const struct uidset *uids; /* in the order of the mailbox; NULL for SORT */
    const uint32_t *sorted;    /* for SORT: UIDs of the selected mailbox, in the order asked for */
    uint32_t n;
    uint64_t modseq;              /* the highest of theirs; 0: the response has none */
    const struct imap_view *view; /* has them all, and gives their sequence numbers; NULL: the response has UIDs */
    struct account_ref *account;
    struct mailbox_id mailbox;
    const char *name; /* for the command ESEARCH (RFC 7377): the mailbox as the client knows it; else NULL */
    uint32_t uidvalidity;
};

/* Writes the one response, or none if the options ask for none. It calls no storage. */
void imap_esearch_write(struct imap_out *o, struct slice tag, const struct imap_return *returns,
                        const struct imap_matches *m);

/* Does all that the options ask for: saves "$", finds the MODSEQ of the messages that the response names, and writes
 * it. m.modseq is that of all matches, whether the search has a MODSEQ key or not. */
MUST_CHECK enum err imap_esearch_answer(struct imap_session *s, const struct imap_command *cmd,
                                        const struct imap_search *search, struct imap_matches m);
/* The same for SEARCH and for SORT in the selected mailbox. The UIDs and modseq are those of imap_search_find. */
MUST_CHECK enum err imap_esearch_found(struct imap_session *s, const struct imap_command *cmd,
                                       const struct imap_search *search, const struct uidset *uids, uint64_t modseq);
MUST_CHECK enum err imap_esearch_sorted(struct imap_session *s, const struct imap_command *cmd,
                                        const struct imap_search *search, const uint32_t *uids, size_t n,
                                        uint64_t modseq);
