/* Finds the recipients that a user's forward or script has added to mail in the queues of other accounts. */
#pragma once

#include "deploy/admin/verbs/sending/queue.h"

/* The large list that was read last for one user. A message for a list has hundreds of parcels, which share it. */
struct verb_queue_list {
    struct buf address; /* Empty: none was read. */
    bool reaches_user;
    struct buf others; /* The sorted queue_member_of values of the remote targets that the user has not added. */
};
void verb_queue_list_init(struct verb_queue_list *list);
void verb_queue_list_fini(struct verb_queue_list *list);

/* *out: bit i is set if the user has caused the parcel's recipient i. The forward may have been removed since. */
MUST_CHECK enum err verb_queue_caused_by(struct verb *v, const struct account_ref *user, const Pb__QueueItem *item,
                                         struct verb_queue_list *io_list, uint64_t *out);

/* The recipients of handoffs, by what the user has to do with them. */
struct verb_queue_copies {
    size_t forwarded; /* local mailboxes to which only the user's forward has led */
    size_t others;    /* neither those nor the user */
};

/* Adds those of one item, which was read without a scope. */
MUST_CHECK enum err verb_queue_copies_count(struct verb *v, const struct account_ref *user, const Pb__QueueItem *item,
                                            struct verb_queue_copies *io);
