/* Rows of an account shard, on their way to the directory (deploy/docs/adr/0023). Each kind has an outbox of its own. A
 * row's key is its position. Positions rise, and follow the entries' time, so they do not begin anew when the outbox
 * has been empty. */
#pragma once

#include <protobuf-c/protobuf-c.h>

#include "proto/rpc/method.h"
#include "storage/mailbox/key.h"

#define OUTBOX_BATCH_ROWS_MAX 200 /* that one entry stores in the directory, or drops from an outbox */

/* The numbers are in the log (OpAuditDrop.kind). Add at the end. */
enum outbox_kind { OUTBOX_AUDIT, OUTBOX_EVENTS, OUTBOX_MAIL_COUNTS, OUTBOX_INVITATIONS, OUTBOX_KINDS };

struct outbox_def {
    uint8_t letter; /* behind SHARD_AUDIT; none of enum audit_table */
    const ProtobufCMessageDescriptor *row;
    bool (*is_valid)(const void *row); /* whether `add` takes it */
    enum method add;                   /* the directory's operation. Its field 1 is the repeated row */

    /* The directory's rows: how long they are kept, the time of the oldest (ERR_NOTFOUND: there is none), and one
     * bounded step that drops older ones. All three are zero for a kind that adds no rows to the directory. */
    uint64_t keep_ms;
    enum err (*oldest_ms)(const struct store *s, uint64_t *out_ms);
    enum err (*drop)(const struct store *s, uint64_t before_ms);
};

extern const struct outbox_def outbox_defs[OUTBOX_KINDS];

/* The lowest position that a row of this time can have. */
uint64_t outbox_position(uint64_t ms);

/* The row is valid, and fits into KV_CHUNK_BYTES. */
MUST_CHECK enum err outbox_add(const struct store *s, enum outbox_kind kind, const ProtobufCMessage *row,
                               uint64_t entry_ms);
/* The first row at a position or behind it, packed. ERR_NOTFOUND, ERR_CORRUPT. */
MUST_CHECK enum err outbox_next(const struct store *s, enum outbox_kind kind, uint64_t from, uint64_t *out_position,
                                struct slice *out_value);
/* ERR_CORRUPT unless it is a valid row of that kind. */
MUST_CHECK enum err outbox_row_check(enum outbox_kind kind, struct slice value);
/* Appends a packed row to a packed request of its kind's `add`. */
MUST_CHECK enum err outbox_request_append(struct buf *request, struct slice value);
/* Drops up to OUTBOX_BATCH_ROWS_MAX rows that have a lower position. */
MUST_CHECK enum err outbox_drop(const struct store *s, enum outbox_kind kind, uint64_t before);
