/* What SORT and THREAD share: the search, the sorted table of its messages, and their memory from the budget. The table
 * comes from the cache, and storage is asked only for the keys that it lacks. */
#pragma once

#include "frontend/imap/search/imap_search.h"
#include "frontend/imap/session/imap_budget.h"
#include "frontend/imap/sort/sort_cache.h"

/* For imap_cmd.limits. */
#define SORT_LIMITS "A limit was exceeded: the memory for sorting, or the size of the search; select fewer messages"

/* Begins zeroed, but for `s`. */
struct sort_work {
    struct imap_session *s;
    struct uidset found; /* the messages of the view that match */
    uint64_t modseq;     /* as imap_search_find gives it */
    struct sort_entry *entry;
    struct buf answer;
    struct imap_grant grant;
    size_t entry_bytes;   /* that the grant holds for the entry: 0 if the cache counts it */
    size_t refused_bytes; /* that sort_work_reserve could not get */
};

/* search-criteria = charset 1*(SP search-key), up to the end of the command */
bool sort_parse_search(struct imap_cursor *c, struct imap_command *cmd, struct imap_search *out);

/* Fills w->answer from w->entry, whose table has the rows of all that were found. */
typedef enum err (*sort_answer_fn)(struct sort_work *w, const struct imap_command *cmd);

/* Searches, gets the table, and makes the answer. Afterwards the work holds only the answer, since a client may read
 * slowly. There is none if the session has ended meanwhile. ERR_UNSUPPORTED: the cluster's level is too low. Otherwise
 * it fails as the search and imap_budget_take do. */
MUST_CHECK enum err sort_work_run(struct sort_work *w, struct imap_command *cmd, struct imap_search *search,
                                  struct slice criteria, sort_answer_fn make_answer);
/* For make_answer: makes the grant hold at least `bytes` besides the table. It does not wait. After its error
 * make_answer returns, and may be called again when there is room. */
MUST_CHECK enum err sort_work_reserve(struct sort_work *w, size_t bytes);

/* For make_answer of THREAD, whose answers cost much more than a walk over the table. A form is not 0, and stands for
 * all that the answer depends on besides w->found. The cache keeps the last answer of each form, if it has room. */
void sort_work_keep_answer(const struct sort_work *w, uint8_t form);
/* Fills w->answer from the cache. ERR_NOTFOUND. Otherwise it fails as sort_work_reserve does. */
MUST_CHECK enum err sort_work_find_answer(struct sort_work *w, uint8_t form);

void sort_work_fini(struct sort_work *w);

void sort_work_metrics_register(void);
