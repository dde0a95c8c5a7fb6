/* A mailbox's summary: three sets of UIDs, kept as runs, from which the UIDs that exist, the unseen and the deleted
 * ones are read at the cost of their runs. The sets are chosen so that a new, unseen message is in none of them: a
 * delivery writes nothing here.
 *
 * A row holds up to SUMMARY_ROW_RUNS_MAX runs of one set, each as le32 first and le32 last. Its key ends with a bound:
 * its runs end there at the latest, and those of the next row begin above it. No row is empty and no two runs of a set
 * touch, so a set never has more rows than runs.
 *
 * The sets cover the UIDs below mailbox_row.summarized. A mailbox from before LEVEL_SUMMARIES begins with 0 there, and
 * OpSummarize raises it in steps. Changes go by that field and not by their entry's level, since a leader that has not
 * yet heard of the level may write after one that has. */
#pragma once

#include "proto/base/uidset.h"
#include "proto/mail/flags.h"
#include "storage/mailbox/row.h"

#define SUMMARY_WHOLE UINT32_MAX /* mailbox_row.summarized: above every UID */
#define SUMMARY_RUN_BYTES 8
#define SUMMARY_ROW_RUNS_MAX 32

/* The numbers are in keys. */
enum summary_set {
    SUMMARY_GONE = 0,    /* below UIDNEXT, and no message has it */
    SUMMARY_SEEN = 1,    /* \Seen, or gone */
    SUMMARY_DELETED = 2, /* \Deleted */
};
#define SUMMARY_SETS 3

/* The sets that a UID is in, a bit for each: when it is gone, and when its message has these flags. */
#define SUMMARY_OF_GONE (1u << SUMMARY_GONE | 1u << SUMMARY_SEEN)
static inline unsigned summary_of_flags(uint64_t flags)
{
    return ((flags & FLAG_SEEN) != 0 ? 1u << SUMMARY_SEEN : 0) |
           ((flags & FLAG_DELETED) != 0 ? 1u << SUMMARY_DELETED : 0);
}

/* The prefix of a set's rows. */
void summary_key(struct key *k, const struct store *s, struct account_id a, uint32_t mailbox, enum summary_set set);

struct summary_row {
    uint32_t bound;
    size_t n;
    struct summary_run {
        uint32_t first;
        uint32_t last;
    } runs[SUMMARY_ROW_RUNS_MAX];
};

/* A row met in a scan of that prefix. ERR_CORRUPT. */
MUST_CHECK enum err summary_decode(struct slice rest, struct slice value, struct summary_row *out);
/* Adds the row's runs behind those of `io`. ERR_CORRUPT: they do not lie behind them, or touch them. */
MUST_CHECK enum err summary_row_append(const struct summary_row *row, struct uidset *io);

/* --- changes --- */

struct summary_window;

/* Collects the changes to one mailbox's summary, so that changes in ascending order write each row once. */
struct summary_edit {
    const struct store *store;
    struct account_id account;
    uint32_t mailbox;
    struct summary_window *windows; /* one for each set; NULL until something changes, which it mostly does not */
};

void summary_edit_init(struct summary_edit *e, const struct store *s, struct account_id a, uint32_t mailbox);
/* Changes that were not flushed are lost. */
void summary_edit_fini(struct summary_edit *e);
/* The UIDs from first to last were in the sets `before`, and are now in the sets `after`. Those that the mailbox's
 * summary does not cover yet are left out, and so are all of a deleted mailbox. */
MUST_CHECK enum err summary_edit_change(struct summary_edit *e, const struct mailbox_row *row, uint32_t first,
                                        uint32_t last, unsigned before, unsigned after);
MUST_CHECK enum err summary_edit_flush(struct summary_edit *e);
