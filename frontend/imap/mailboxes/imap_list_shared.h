/* The part of a LIST or LSUB that lies under the prefix of other users' mailboxes. Three sources meet there: the
 * owners' folders, the user's subscriptions to them, and folders of the user's own that have such names. The user's
 * entries are held in memory. The owners' are answered page by page, so that no owner can make a guest's list too long.
 * Pure. */
#pragma once

#include "frontend/imap/mailboxes/imap_list.h"

struct imap_list_shared {
    struct imap_list_answer *answer;
    const char *prefix;
    struct arena arena; /* of the entries that are held */
    struct buf held;    /* the user's entries, and after them the owners' that must be answered together with those */
    size_t n_own;
    bool sorted;       /* the user's entries */
    const char *owner; /* the last one who has had a folder; NULL: none yet */
};

void imap_list_shared_init(struct imap_list_shared *ls, struct imap_list_answer *answer, const char *prefix);
void imap_list_shared_fini(struct imap_list_shared *ls);

/* Whether a guest is not told of the share with this name (frontend/backend/dot_levels.h). With the separator "." its
 * dots are escaped, and do no harm. */
bool imap_list_shared_hides(const struct imap_out *o, const char *name);

/* First, for each page of the user's own: takes the entries under the prefix out of it. ERR_LIMIT. */
MUST_CHECK enum err imap_list_shared_hold(struct imap_list_shared *ls, Pb__MailboxInfo **mailboxes, size_t *io_n);
/* Whether the owner's next page can change the answer. */
bool imap_list_shared_wants(struct imap_list_shared *ls, const char *owner);
/* Then, for each page of one owner after the other. `owner` must stay until the end. The entries get the names that the
 * client knows, in the page's arena. ERR_LIMIT. */
MUST_CHECK enum err imap_list_shared_page(struct imap_list_shared *ls, const char *owner, Pb__MailboxInfo **mailboxes,
                                          size_t n, struct arena *arena);
/* Last: answers what is still held. ERR_LIMIT. */
MUST_CHECK enum err imap_list_shared_end(struct imap_list_shared *ls);
