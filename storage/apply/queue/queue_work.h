/* The queue's rows while an entry changes them. For commit: only the store can fail. */
#pragma once

#include "storage/apply/context/op.h"
#include "storage/apply/queue/queue_row.h"
#include "storage/queue/parcel.h"
#include "storage/queue/queue_totals.h"
#include "storage/queue/queued.h"
#include "storage/queue/trace.h"

struct queue_work {
    struct op_context *ox;
    const struct store *store;
    uint64_t now_ms;
    struct queue_totals totals;
    bool dirty;     /* the totals have to be put */
    bool announced; /* the node has an event of this entry */
};

MUST_CHECK enum err queue_work_begin(struct queue_work *q, struct op_context *ox);
MUST_CHECK enum err queue_work_end(struct queue_work *q);

/* The account of a parcel. Errors as of queue_account_state; *out is set with ERR_MOVED too. */
MUST_CHECK enum err queue_account(struct op_context *ox, uint64_t account, struct op_account **out);
/* Finds out whether the account of a parcel was removed, while its mail stays in the queue (queue_removed.h). */
MUST_CHECK enum err queue_sender_removed(struct op_context *ox, struct account_id account, bool *out);
/* Tells the node that any mail of the account may be due now; with account 0, any of the shard. */
MUST_CHECK enum err queue_announce_account(struct op_context *ox, struct account_id a);

/* --- messages --- */

struct queue_mail {
    struct queue_work *q;
    struct account_id account;
    uint64_t email;
    struct queued_row row;
    Pb__QueueMessage *message;
    bool dirty;
};

/* Adds a parcel. Of the content it stores all but the site. */
MUST_CHECK enum err queue_mail_add(struct queue_mail *m, struct parcel_row row, const Pb__QueueParcel *content);
/* Ends the work on a message. One without parcels leaves the queue. If no attempt is under way or about to begin, the
 * notices that wait for further outcomes are due at once. */
MUST_CHECK enum err queue_mail_close(struct queue_mail *m);
/* Adds the time and the message to the event. */
MUST_CHECK enum err queue_mail_trace(const struct queue_mail *m, struct trace event);

/* --- parcels, unpacked --- */

/* Some recipients of a parcel: a bit for each, by its position in the content. */
struct rcpt_set {
    uint64_t bits;
};

static inline bool rcpt_set_has(struct rcpt_set set, size_t position)
{
    return (set.bits >> position & 1) != 0;
}

/* The caller changes row, left and the content's reply, then closes it. */
struct queue_parcel {
    struct queue_mail mail;
    struct parcel_id id;
    struct parcel_row stored;
    struct parcel_row row;
    Pb__QueueParcel *content;
    struct rcpt_set left;
};

MUST_CHECK enum err queue_parcel_open(struct queue_work *q, const struct parcel *found, struct queue_parcel *out);
/* Stores it, or deletes it when no recipient is left, and closes its message. */
MUST_CHECK enum err queue_parcel_close(struct queue_parcel *p);
/* Adds the recipients to the event, too. */
MUST_CHECK enum err queue_parcel_trace(const struct queue_parcel *p, struct rcpt_set who, struct trace event);

/* Removes all recipients. Only the trace tells of it. */
MUST_CHECK enum err queue_parcel_drop(struct queue_parcel *p, const char *reason);
