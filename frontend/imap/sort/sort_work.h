/* What SORT and THREAD share: the search, the sorted table of its messages, and their memory from the budget. The table
 * comes from the cache, and storage is asked only for the keys that it lacks. */
#ifndef FRONTEND_IMAP_SORT_SORT_WORK_H
#define FRONTEND_IMAP_SORT_SORT_WORK_H

#include "frontend/imap/imap_budget.h"
#include "frontend/imap/imap_search.h"
#include "frontend/imap/sort/sort_cache.h"

#ifdef __cplusplus
extern "C" {
#endif

/* For imap_cmd.limits. */
#define SORT_LIMITS "A limit was exceeded: the memory for sorting, or the size of the search; select fewer messages"

/* Begins zeroed, but for `s`. */
struct sort_work {
    struct imap_session *s;
    struct uidset found; /* the messages of the view that match */
    uint64_t modseq;     /* as imap_search_find gives it */
    struct sort_entry *entry;
    size_t entry_bytes; /* that the grant holds for the entry: 0 if the cache counts it */
    struct imap_grant grant;
};

/* search-criteria = charset 1*(SP search-key), up to the end of the command */
bool sort_parse_search(struct imap_cursor *c, struct imap_command *cmd, struct imap_search *out);

/* Searches, and sets `entry` to a table with the rows of all that were found. There is no table if the session has
 * ended meanwhile. ERR_UNSUPPORTED: the cluster's level is too low. Otherwise it fails as the search and
 * imap_budget_take do. */
MUST_CHECK enum err sort_work_begin(struct sort_work *w, struct imap_command *cmd, struct imap_search *search,
                                    struct slice criteria);
/* Makes the grant hold `bytes` besides the table. It may wait if that is more than before. */
MUST_CHECK enum err sort_work_reserve(struct sort_work *w, size_t bytes);
/* Lets go of the table, and of all memory but `bytes`, before the answer is written: a client may read slowly. */
MUST_CHECK enum err sort_work_shrink(struct sort_work *w, size_t bytes);
void sort_work_fini(struct sort_work *w);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_IMAP_SORT_SORT_WORK_H */
