/* Brings one message into mailboxes: what OpDeliver and OpSend share. Each recipient has a status of its own
 * (ERR_NOTFOUND, ERR_QUOTA, ERR_LIMIT). If a recipient's mailbox does not exist, INBOX gets the message. A recipient
 * whose account has moved to another shard gets it by a handoff. One with an outcome gets that in place of the copy
 * (outcome.h). A post to a share that is refused goes to the script's owner. Commit calls the steps in the order of
 * this file. The copy for a remote or frozen account is queued instead (source_mail.h). */
#pragma once

#include "storage/apply/delivery/outcome.h"
#include "storage/apply/delivery/pending.h"

struct delivery {
    const Pb__OpDeliver *req;
    struct op_mail mail;
    /* For each recipient the shard whose handoff takes the copy: the one where the account lives now, or this one if
     * the copy waits. 0: no handoff. */
    uint32_t *away;
    bool any_away;
    bool any_recovered;           /* Some recipient has the message already, as late mail. */
    bool queued;                  /* set by the caller: the queue takes the message too */
    bool exempt;                  /* set by the caller: plain copies pass the quota, and cause no warning */
    Pb__DeliverStatus **statuses; /* for each recipient, from delivery_store on */
    const char **names;           /* likewise: what delivery_account_name has read. May be NULL */
    Pb__Handoff **handoffs;       /* from delivery_plan_handoffs on */
    size_t n_handoffs;
    const Pb__Outcome **outcomes; /* for each recipient; NULL unless the request has `outcomes` */
    const Pb__QueueMessage *told; /* set by the caller: how senders are told of this message; NULL: by `origin` */
    const char *submitter; /* set by the caller, for a request without `origin`: the user who sends it, or NULL */
    const Pb__JournalCopies *journal; /* NULL if the request has no journal copies. */
    size_t activated;                 /* pending deliveries, from delivery_activate_pending on */
};

/* Programs of lower levels do not know the fields, so entries of those levels ignore them. */
static inline bool delivery_has_outcomes(const struct op_context *ox, const Pb__OpDeliver *req)
{
    return req->outcomes && ox->head.level >= LEVEL_SIEVE;
}

static inline bool delivery_is_pending(const struct op_context *ox, const Pb__OpDeliver *req)
{
    return req->pending && ox->head.level >= LEVEL_SIEVE;
}

/* d is zeroed. ERR_INVAL, ERR_LIMIT, ERR_NOTFOUND (reservation), ERR_UNAVAILABLE (an account is moving), ERR_EXPIRED (a
 * pending delivery is missing). */
MUST_CHECK enum err delivery_prepare(struct op_context *ox, const Pb__OpDeliver *req, struct delivery *d);
/* Stores the copies of the recipients that are not away. */
MUST_CHECK enum err delivery_store(struct op_context *ox, struct delivery *d);
/* The name of a recipient's account, which exists. It is read once, and lies in the arena. */
MUST_CHECK enum err delivery_account_name(struct op_context *ox, const struct delivery *d, size_t recipient,
                                          struct account_id a, const char **out);
/* Lets copies for full mailboxes wait for room, as a handoff to this very shard, when others get the message. */
void delivery_let_wait(const struct op_context *ox, struct delivery *d);
/* Lists the request's handoffs together with the recipients that are away. spare: room for so many more shards. */
MUST_CHECK enum err delivery_plan_handoffs(struct op_context *ox, struct delivery *d, size_t spare);
/* The listed handoff to a shard, or a new one. */
MUST_CHECK enum err delivery_handoff_to(struct op_context *ox, struct delivery *d, uint32_t shard, Pb__Handoff **out);
/* Activates the pending deliveries of all recipients that were not refused or queued. release_ms: they are delivered
 * then; 0: at once. */
MUST_CHECK enum err delivery_activate_pending(struct op_context *ox, struct delivery *d, uint64_t release_ms);
/* If the message was accepted, queues its journal copies and counts it. Frees a staged body that was taken, but only to
 * be discarded, because its sender will not give the reservation back. No queue_work may be open. */
MUST_CHECK enum err delivery_end(struct op_context *ox, struct delivery *d);
