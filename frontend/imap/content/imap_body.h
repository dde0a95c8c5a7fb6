/* Reading the bytes of a message of the run's view, for FETCH items and for CATENATE. All of it may block. */
#pragma once

#include "frontend/imap/content/imap_full_record.h"
#include "frontend/imap/content/imap_section.h"

struct backend_reply;

typedef enum err (*imap_chunk_fn)(void *user, struct slice bytes);

/* What a read does about archived parts. */
enum imap_read {
    IMAP_READ_FIRST, /* it fails if one further on in the range cannot be had, so that no literal begins */
    IMAP_READ_NEXT,
    IMAP_READ_LAZY /* it ends before one, since the caller may not need the whole range */
};

/* Whether the next call may ask for a large reply. It does not block. */
bool imap_body_reserve_large(struct imap_fetch_run *run);
/* Makes one call at most, and gives its chunks to fn, never an empty one: *io_range becomes what is left. */
MUST_CHECK enum err imap_body_read_chunk(struct imap_fetch_run *run, uint32_t uid, struct msg_range *io_range,
                                         enum imap_read how, imap_chunk_fn fn, void *user);
/* Reads a row that has only the stored record. It points into the arena and the reply. ERR_EXPUNGED. */
MUST_CHECK enum err imap_body_read_record(struct imap_fetch_run *run, uint32_t uid, struct arena *arena,
                                          struct backend_reply *out_reply, struct imap_row *out);
/* Gives fn a record that has all parts of the message: the stored one if it has them, or else the full record. */
MUST_CHECK enum err imap_body_use_parts(struct imap_fetch_run *run, uint32_t uid, const struct msg_record *stored,
                                        imap_full_record_fn fn, void *ctx);
/* The bytes of HEADER.FIELDS, or of its NOT, out of a header block. */
MUST_CHECK enum err imap_body_count_fields(struct imap_fetch_run *run, const struct imap_section *sec, uint32_t uid,
                                           struct msg_range block, uint32_t *out_bytes);

/* Reading failed before anything of the item was written. If the message is gone, the item gets `value`. Otherwise it
 * is left out, and e is kept for the tagged reply. */
void imap_body_failed(struct imap_fetch_run *run, const struct imap_fetch_arg *arg, const char *value, enum err e);
/* Reading ended with e after the literal's length was written. Unless that is OK, the connection is closed: the client
 * would take what follows for the message. */
void imap_body_end_early(struct imap_fetch_run *run, const struct imap_row *row, enum err e);
