/* All changes of message rows go through these functions, so that counters, quota, change index, summary, expunge
 * history, email references, overflow rows and POP3 entries stay in step. The account's and the mailbox's rows are the
 * caller's copies: it puts them once, and flushes the summary, when the operation is through. Only store errors come
 * back; whether a change is allowed is checked before. */
#pragma once

#include "proto/base/uidset.h"
#include "storage/mailbox/email.h"
#include "storage/mailbox/keyword.h"
#include "storage/mailbox/summary.h"

/* Rows of expunge history that a mailbox keeps; older ones go, and the floor rises. */
#define HISTORY_ROWS_MAX 4096

/* A mailbox in work: the rows in memory. */
struct mailbox_work {
    const struct store *store;
    struct account_id account;
    uint32_t mailbox;
    struct account_row *acct;
    struct mailbox_row *row;
    struct summary_edit *summary; /* may be NULL for a deleted mailbox, whose summary is not kept up */
    uint64_t modseq;              /* of this entry */
    uint64_t entry_ms;
};

/* row: email, internal_s, save_s, size and line_end_bytes are set. Takes over one reference to the email. */
MUST_CHECK enum err message_add(struct mailbox_work *w, const struct message_row *row, const struct flagset *flags,
                                uint32_t *out_uid);
/* For an import: raises UIDNEXT to this one. The UIDs below it count as gone, and none of them is \Recent. */
MUST_CHECK enum err message_skip_uids(struct mailbox_work *w, uint32_t uidnext);
/* Gives the next UIDs to the messages of a staging mailbox, and adds these messages to the counters and the quota. The
 * UIDs count as gone in the summary until message_insert stores their rows. */
MUST_CHECK enum err message_reserve(struct mailbox_work *w, const struct mailbox_row *staging);
/* As message_add, but under a UID below UIDNEXT that no message has. */
MUST_CHECK enum err message_insert(struct mailbox_work *w, uint32_t uid, const struct message_row *row,
                                   const struct flagset *flags);
/* Replaces the flags; the row gets the modseq. */
MUST_CHECK enum err message_set_flags(struct mailbox_work *w, uint32_t uid, struct message_row *row,
                                      const struct flagset *flags);
/* Removes the row. Its reference to the email goes to the caller when keep_email (a move), else it is dropped. History
 * is history_add's. */
MUST_CHECK enum err message_remove(struct mailbox_work *w, uint32_t uid, const struct message_row *row,
                                   bool keep_email);

/* --- expunge history (history.c) --- */

/* Records what this entry expunged from the mailbox (not empty). */
MUST_CHECK enum err history_add(struct mailbox_work *w, const struct uidset *uids);

/* Adds the UIDs expunged after `since` up to `upto` to out. */
MUST_CHECK enum err history_read(const struct store *s, struct account_id a, uint32_t mailbox, uint64_t since,
                                 uint64_t upto, struct uidset *out);
/* The same for a page: the entries whose sets take bytes_max bytes, and at least one. *io_upto is lowered to where the
 * page ends: it has all that was expunged up to that MODSEQ. */
MUST_CHECK enum err history_read_page(const struct store *s, struct account_id a, uint32_t mailbox, uint64_t since,
                                      uint64_t *io_upto, size_t bytes_max, struct uidset *out);

/* --- reading --- */

/* Steps through the rows of a mailbox whose UIDs are in a set, seeking over gaps. */
struct message_walk {
    struct scan scan;
    const struct uidset *uids; /* NULL: all */
    struct key at;
    uint32_t next;     /* smallest UID wanted next; 0 = done */
    uint32_t run_last; /* of the run of UIDs that `next` is in */
    bool stepped;      /* the cursor stands at the row before `next` */
};

MUST_CHECK enum err message_walk_open(struct message_walk *w, const struct store *s, struct account_id a,
                                      uint32_t mailbox, const struct uidset *uids, uint32_t from_uid);
/* ERR_NOTFOUND at the end. */
MUST_CHECK enum err message_walk_next(struct message_walk *w, uint32_t *out_uid, struct message_row *out);
void message_walk_close(struct message_walk *w);
