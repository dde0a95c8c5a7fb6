/* A parcel that the relay has leased, from its arrival until storage has its result. */
#pragma once

#include "frontend/relay/client/relay_delivery.h"
#include "frontend/relay/state/relay_site.h"
#include "proto/mail/queue_lease.h"

struct relay_parcel {
    struct relay *relay;
    struct arena arena; /* for all that it points to */
    size_t bytes;       /* counted in relay.parcel_bytes */
    struct list of_relay;
    struct list node; /* in the one queue in which it waits: of a pool, sender, domain or site, or for its receipt */
    Pb__QueueWork *work;
    struct queue_lease lease;
    uint64_t holder;          /* the relay's id when it asked for the parcel */
    const struct buf *owners; /* as the node that gave the parcel knows them: see relay_ownership.h */

    /* Mail for one of our users */
    struct relay_local_usage *recipient_usage, *sender_usage;

    /* Mail that has waited for a remote or frozen account */
    struct relay_session *source_session; /* while relay_source.c works on it */
    bool in_doubt;                        /* noted in the relay's lock file */
    const char *account_name;
    const char *detail;   /* with its delimiter; "": none */
    bool detail_by_alias; /* an alias has passed it on */
    bool caught;          /* A catch-all has accepted the recipient's address. */
    bool by_forward;      /* The address reaches the account only through another user's forward. */

    /* Mail for another server */
    struct relay_sender *sender;
    bool awaits_share; /* in one of its sender's queues */
    struct route_query query;
    struct route route;
    bool in_router;
    Pb__QueueSigning *signing;        /* What an MX frontend has asked for. It stays here once the message is signed. */
    struct slice rewritten_header;    /* The end of the prefix, if that replaces the stored header; otherwise empty. */
    struct relay_site *queued_site;   /* under which storage has queued it, while it counts in that backlog */
    struct relay_site *rerouted_site; /* the site of its route if that is another, while it counts in that backlog */
    struct relay_domain *domain;      /* of which it has a slot */
    struct relay_connection *connection;
    uint64_t waits_since_ms; /* at its sender, domain or site; 0: it does not wait */
    bool first_of_sender;    /* no other parcel of its sender waited at its domain when it came */
    unsigned requeues;       /* at its site, after a connection failed */

    /* The result. Its memory is taken at the start, since a delivery must be committed also when memory is out. */
    struct relay_statuses statuses;
    uint64_t retry_ms; /* 0: the usual backoff */
    Pb__QueueOutcome *outcomes;
    uint32_t *outcome_rcpts;
    Pb__QueueResult result;
    uint32_t n_failed;

    /* relay_commit.c */
    struct relay_shard *shard; /* NULL: storage has its result */
    struct list commit_node;
    bool committing;    /* its renewal or result waits for a call to the shard, or is on its way */
    uint64_t done_ms;   /* since when it has a result; 0: it has none */
    uint32_t lock_slot; /* where the relay's lock file notes its delivery; 0: nowhere */
};

static inline bool relay_is_notice(const Pb__QueueWork *work)
{
    return work->parcel->action != PB__QUEUE_ACTION__ACTION_NONE;
}

/* Whether it is mail for one of our users. A notice about such mail is a notice like any other. */
static inline bool relay_is_local(const Pb__QueueWork *work)
{
    bool released_copy = work->parcel->domain[0] == '\0'; /* it was held as undeliverable */
    return !relay_is_notice(work) && ((work->message->flags & QUEUE_FLAG_LOCAL) != 0 || released_copy);
}

/* Whether its recipient is a large list. Such a parcel also counts as mail for one of our users. */
static inline bool relay_is_list(const Pb__QueueWork *work)
{
    return !relay_is_notice(work) && (work->message->flags & QUEUE_FLAG_LIST) != 0 && work->parcel->domain[0] != '\0' &&
           (work->message->flags & QUEUE_FLAG_REMOTE) == 0;
}

/* Whether it has waited for a remote or frozen account. That is mail for one of our users too. */
static inline bool relay_is_source_mail(const Pb__QueueWork *work)
{
    return queue_site_is_remote_accounts(work->parcel->site);
}

/* Copies the work, whose call was sent at asked_ms. ERR_NOMEM, ERR_LIMIT. */
MUST_CHECK enum err relay_parcel_new(struct relay *r, const Pb__QueueWork *work, uint64_t asked_ms,
                                     struct relay_parcel **out);
void relay_parcel_free(struct relay_parcel *p);
/* Call it when the parcel's arena has grown. */
void relay_parcel_count_memory(struct relay_parcel *p);
/* How many more parcels the relay's memory can take. */
uint32_t relay_parcels_credit(const struct relay *r);
/* Notes in the lock file that the account's source may have the message, until storage has the result. */
void relay_parcel_note_doubt(struct relay_parcel *p);

/* Notes that the parcel has entered one of its sender's queues. */
void relay_parcel_await_share(struct relay_parcel *p);
/* Takes the parcel out of the queue in which it waits, and out of the backlogs. */
void relay_parcel_dequeue(struct relay_parcel *p);
/* Takes it only out of the backlogs, so that storage sends further parcels for those sites. */
void relay_parcel_leave_backlogs(struct relay_parcel *p);

struct relay_message relay_parcel_message(const struct relay_parcel *p);
/* Reads the next chunk of that message's body from storage, advances the offset, and passes the chunk to `write`.
 * ERR_CORRUPT: the body has another size than the parcel says. Other errors are those of backend_call and `write`. */
MUST_CHECK enum err relay_parcel_read_body(const struct relay_parcel *p, uint32_t *io_offset, relay_write_fn write,
                                           void *to);
