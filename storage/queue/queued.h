/* Queued messages: what the parcels of one email share. The row is a fixed head and a packed QueueMessage. It holds a
 * reference to the email, which names the body (email_get), and goes with the last parcel. */
#pragma once

#include "proto/base/arena.h"
#include "proto/mail/queue.h"
#include "proto/schema/queue.pb-c.h"
#include "storage/mailbox/row.h"

struct queued_row {
    uint32_t version;
    uint32_t flags;       /* of the QueueMessage */
    uint32_t size;        /* of the body */
    uint32_t next_parcel; /* numbers begin at 1 and are never used again */
    uint64_t accepted_ms;
    uint64_t first_due_ms;  /* its acceptance, or its release */
    uint32_t counted;       /* 1: it counts against its account's limits, and so do its failures */
    uint32_t charged_bytes; /* its share of the account's queued bytes */
};

/* A warning to a user has an email's number, but no email (storage/apply/queue/warning.h). */
static inline bool queued_is_warning(const struct queued_row *row)
{
    return (row->flags & QUEUE_FLAG_WARNING) != 0 && row->size == 0;
}

#define QUEUED_KEY_BYTES 10 /* behind the table's letter */

/* From the first piece of the row. ERR_CORRUPT. */
MUST_CHECK enum err queued_decode(struct slice value, struct queued_row *out);
/* ERR_NOTFOUND, ERR_CORRUPT. */
MUST_CHECK enum err queued_get_row(const struct store *s, struct account_id a, uint64_t email, struct queued_row *out);
MUST_CHECK enum err queued_get(const struct store *s, struct account_id a, uint64_t email, struct arena *arena,
                               struct queued_row *out, Pb__QueueMessage **out_message);
/* The account's oldest. ERR_NOTFOUND. */
MUST_CHECK enum err queued_first(const struct store *s, struct account_id a, uint64_t *out_email);
#define QUEUED_FIND_ROWS_MAX 10000
/* Finds the oldest message of account 0 that has the flag and was accepted before that time, among the first
 * QUEUED_FIND_ROWS_MAX rows. ERR_NOTFOUND, ERR_CORRUPT. */
MUST_CHECK enum err queued_find_old(const struct store *s, uint32_t flag, uint64_t before_ms, uint64_t *out_email);
/* The message of a row never changes. */
MUST_CHECK enum err queued_put(const struct store *s, struct account_id a, uint64_t email, const struct queued_row *row,
                               const Pb__QueueMessage *message);
MUST_CHECK enum err queued_del(const struct store *s, struct account_id a, uint64_t email);

/* The sum of charged_bytes over an account's messages. Queued mail counts in no quota, so this is what keeps one
 * account from filling the disk. Putting 0 deletes the row. */
MUST_CHECK enum err queued_bytes_get(const struct store *s, struct account_id a, uint64_t *out);
MUST_CHECK enum err queued_bytes_put(const struct store *s, struct account_id a, uint64_t bytes);
