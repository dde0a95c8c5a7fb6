/* The state of the mail that waits for a remote or frozen account (apply/delivery/source_mail.h): one row, as this
 * struct. The account has it from its first such message on. */
#pragma once

#include "storage/queue/parcel.h"

struct source_queue {
    uint64_t turn;        /* the email of the one message that may be tried; 0: none */
    uint64_t dated;       /* messages up to this email have the next two times */
    uint64_t lifetime_ms; /* as the last relay has reported it; 0: none has */
    uint64_t warn_ms;
    uint64_t resumed_ms; /* when the account's state last changed. Lifetimes count from here at the earliest */
};

/* Such a message has one parcel, besides its notices. */
static inline struct parcel_id source_queue_parcel(struct account_id a, uint64_t email)
{
    struct parcel_id id = {a, email, 1};
    return id;
}

/* All zero where there is no row. ERR_CORRUPT. */
MUST_CHECK enum err source_queue_get(const struct store *s, struct account_id a, struct source_queue *out);
MUST_CHECK enum err source_queue_put(const struct store *s, struct account_id a, const struct source_queue *queue);
/* Deletes it if it is there. */
MUST_CHECK enum err source_queue_del(const struct store *s, struct account_id a);

/* The account's oldest message above the email `after` that waits for its turn. ERR_NOTFOUND. */
MUST_CHECK enum err source_queue_next(const struct store *s, struct account_id a, uint64_t after, uint64_t *out_email);
/* How many of the account's messages are leased to a relay: 0 or 1. */
MUST_CHECK enum err source_queue_deliveries(const struct store *s, struct account_id a, uint32_t *out);
