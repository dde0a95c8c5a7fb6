/* The UIDs of a mailbox's messages, a page at a time. They come from its summary (summary.h) at the cost of the runs
 * that are returned. Until the summary is whole they come from a walk over the message rows. */
#pragma once

#include "proto/base/uidset.h"
#include "storage/mailbox/row.h"

enum uids_kind { UIDS_ALL, UIDS_UNSEEN, UIDS_DELETED };

struct uids_query {
    const struct store *store;
    struct account_id account;
    uint32_t mailbox;
    const struct mailbox_row *row;
    enum uids_kind kind;
    uint32_t from_uid;
    size_t runs_max; /* at least 1. The page ends in the run with this number, at its first UID or later */
};

/* runs_max for a page that is to fill so many bytes of a reply. A run takes two at least, so the last one is left over.
 */
static inline size_t uids_runs_for(size_t bytes)
{
    return bytes / 2 + 1;
}
/* How many messages of the kind the mailbox has. */
uint32_t uids_count(const struct mailbox_row *row, enum uids_kind kind);
/* out is empty before. out_next: from_uid of the next page, which may be empty; 0 when there is none. */
MUST_CHECK enum err uids_read(const struct uids_query *q, struct uidset *out, uint32_t *out_next);
