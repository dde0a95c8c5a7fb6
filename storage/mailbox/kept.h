/* Kept messages: expunged, but still to be brought back (deploy/docs/adr/0007). A row holds the message's reference to
 * its email and all else that makes the message. It does not need the mailbox, and stays readable when that is renamed
 * or gone. Kept messages count neither in mailboxes nor in quota and use.
 *
 * Rows: account 'z' ms(8) mailbox(4) uid(4), long: struct kept_row, the mailbox's name, then each keyword's length (1)
 * and name. A row (ms, account) of the shard finds the oldest ones. Totals of the account and of the shard exist
 * unless they are zero. */
#pragma once

#include <assert.h>

#include "storage/mailbox/keyword.h"

struct kept_key {
    uint64_t ms; /* time of the entry that expunged it */
    uint32_t mailbox;
    uint32_t uid;
};

/* This bit of kept_row.flags says that an administrator has removed the message. Users cannot see or undelete it. */
#define KEPT_FLAG_REMOVED (UINT64_C(1) << 32)

struct kept_row {
    uint32_t version;
    uint32_t size;
    uint64_t email;
    uint64_t flags; /* The system flags that the message had, and KEPT_FLAG_REMOVED. */
    int64_t internal_s;
    uint32_t name_bytes;
    uint32_t keyword_bytes;
};

static_assert(sizeof(struct kept_row) == 40, "rows are on disk");

static inline bool kept_is_removed(const struct kept_row *row)
{
    return (row->flags & KEPT_FLAG_REMOVED) != 0;
}

/* A whole one: a view into its value. */
struct kept {
    struct kept_row row;
    struct slice name;     /* of the mailbox, when it was expunged */
    struct slice keywords; /* packed names: kept_keyword_next */
};

struct kept_totals {
    uint64_t messages;
    uint64_t bytes;
};

/* row: all but version and the lengths is set. The reference to the email becomes the row's. */
MUST_CHECK enum err kept_put(const struct store *s, struct account_id a, const struct kept_key *at,
                             const struct kept *kept);
/* Appends the value to `buf`, which out is a view into. ERR_NOTFOUND, ERR_CORRUPT. */
MUST_CHECK enum err kept_get(const struct store *s, struct account_id a, const struct kept_key *at, struct buf *buf,
                             struct kept *out);
/* Deletes the row. Its reference to the email becomes the caller's. ERR_CORRUPT when it is not there. */
MUST_CHECK enum err kept_del(const struct store *s, struct account_id a, const struct kept_key *at);
MUST_CHECK enum err kept_decode(struct slice value, struct kept *out);
/* Takes a keyword off the front; false at the end. Of what kept_decode has let through. */
bool kept_keyword_next(struct slice *io_rest, struct slice *out_name);

/* Makes the shard's row of that time. */
MUST_CHECK enum err kept_time_put(const struct store *s, struct account_id a, uint64_t ms);
/* Deletes it if the account has no kept row of that time any more. */
MUST_CHECK enum err kept_time_settle(const struct store *s, struct account_id a, uint64_t ms);
/* The oldest of the shard. ERR_NOTFOUND. */
MUST_CHECK enum err kept_time_first(const struct store *s, uint64_t *out_ms, struct account_id *out_a);

/* Sets *out to whether the account has a deleted mailbox that is not purged yet, and so may still get kept rows. */
MUST_CHECK enum err kept_is_pending(const struct store *s, struct account_id a, bool *out);

/* Zero when there is no row. */
MUST_CHECK enum err kept_totals_get(const struct store *s, struct account_id a, struct kept_totals *out);
MUST_CHECK enum err kept_totals_of_shard(const struct store *s, struct kept_totals *out);
/* Adds to the totals of the account and of the shard, or takes away. ERR_CORRUPT: there are fewer. */
MUST_CHECK enum err kept_totals_add(const struct store *s, struct account_id a, const struct kept_totals *n);
MUST_CHECK enum err kept_totals_sub(const struct store *s, struct account_id a, const struct kept_totals *n);

/* Walks an account's rows in the order of their keys; the fixed part only. */
struct kept_walk {
    struct scan scan;
    struct key at;
    bool backwards; /* The caller may set it after kept_walk_open. The walk then goes from `from` to older rows. */
};

MUST_CHECK enum err kept_walk_open(struct kept_walk *w, const struct store *s, struct account_id a,
                                   const struct kept_key *from);
/* ERR_NOTFOUND at the end. */
MUST_CHECK enum err kept_walk_next(struct kept_walk *w, struct kept_key *out_at, struct kept_row *out);
void kept_walk_close(struct kept_walk *w);
