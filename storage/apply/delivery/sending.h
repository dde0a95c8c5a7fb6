/* The steps of OpSend (op/send.c) beside the delivery to mailboxes. */
#pragma once

#include "storage/apply/delivery/delivery.h"
#include "storage/apply/queue/queue_work.h"

/* Where one of the request's mails is queued. */
struct send_location {
    uint32_t away;              /* the shard that a handoff takes it to; 0: this one */
    struct op_account *account; /* here. Account 0 stands in for one that is away or gone */
    uint64_t owner;             /* the account that it stands in for */
    bool counted;               /* against the account's limits */
};

struct sending {
    const Pb__OpSend *req;
    Pb__OpDeliver local; /* the request's delivery to mailboxes */
    struct delivery delivery;
    struct send_location *locations; /* for each mail */
    uint64_t release_ms;             /* local recipients get the message then; 0: at once */
    struct shard_id copies_shard;    /* that has stored or refused the local copies */
    Pb__OpSendResult answer;
    bool of_script; /* the mails are a recipient's, and not the sender's */
};

/* Checks that what the request wants queued fits into rows and into SMTP commands. ERR_INVAL, ERR_LIMIT. */
MUST_CHECK enum err sending_check(const Pb__OpSend *req);
/* The same for one mail. */
MUST_CHECK enum err sending_check_mail(const Pb__QueueMail *mail, uint32_t body_bytes);
/* Of all its parcels. */
uint32_t sending_recipients(const Pb__QueueMail *mail);
/* Returns QueueMail.local_recipients if the mail's limits count them, and otherwise 0. */
uint32_t sending_local_recipients(const struct op_context *ox, const Pb__QueueMail *mail);
/* Returns true if the mail has parcels whose recipients are local users. */
bool sending_has_local_parcels(const Pb__QueueMail *mail);
/* A view of the fields that the request shares with OpDeliver. */
Pb__OpDeliver sending_local_delivery(const Pb__OpSend *req);
/* Puts a handoff for each shard that recipients or mails are left for. */
MUST_CHECK enum err sending_hand_off(struct op_context *ox, struct sending *s);
/* Queues the mails that stay in this shard, and notices of what became of local recipients. */
MUST_CHECK enum err sending_enqueue(struct queue_work *q, struct sending *s);
/* The account whose queue takes what this one forwards. */
MUST_CHECK enum err sending_forwarder(struct op_context *ox, struct op_account *a, struct op_account **out);
/* Queues the mails of an outcome for the account, for OpDeliver too. No queue_work may be open. */
MUST_CHECK enum err sending_forward(struct op_context *ox, struct op_mail *mail, struct op_account *a,
                                    Pb__QueueMail **mails, size_t n_mails);
/* The envelope under which the copy for this address is queued, and by which its sender is told of it. */
MUST_CHECK enum err sending_copy_message(struct op_context *ox, const struct delivery *d, const char *address,
                                         Pb__QueueMessage *out);
/* Tells of the copies of an OpDeliver that `shard` has refused, in the shard's own queue. statuses: an `enum err` for
 * each recipient, OK for those of which nothing is to be told. No queue_work may be open. */
MUST_CHECK enum err sending_give_up(struct op_context *ox, struct op_mail *mail, const Pb__OpDeliver *req,
                                    const uint32_t *statuses, struct shard_id shard);

/* Returns OpSend.client if it is to be stored, or else NULL. */
char *sending_client(const struct op_context *ox, const Pb__OpSend *req);

/* --- large lists --- */

/* Whether a relay sends the request to serve some members of a queued list. */
bool sending_is_list_step(const Pb__OpSend *req);
/* For prepare. ERR_STALE: the step must not be carried out. Also ERR_INVAL, and the errors of queue_account. */
MUST_CHECK enum err sending_list_check(struct op_context *ox, const Pb__OpSend *req);
/* For commit: records that the step's members are served. */
MUST_CHECK enum err sending_list_record(struct op_context *ox, const Pb__OpSend *req);
/* Whether the request queues a mail for large lists. */
bool sending_has_list(const Pb__OpSend *req);
/* For a mail that was just queued: if it is for large lists, records QueueMail.served as its first steps. */
MUST_CHECK enum err sending_list_begin(const Pb__QueueMail *from, const struct queue_mail *m);
