/* Emails: what copies of a message share. The row (email_row, then the message record, in chunks of 4,080 bytes)
 * changes only when it is archived or recalled. References to it are counted in a row of their own that exists only
 * from two on, so that an ordinary delivery writes none. Bodies are counted the same way across the shard; at zero the
 * body is killed (replication drops its chunks when the log and the retention allow). */
#pragma once

#include "proto/pack/record.h"
#include "storage/mailbox/row.h"

#define EMAIL_CHUNKS_MAX 16

/* Takes another reference, or gives one back. The last one kills the body. */
MUST_CHECK enum err body_ref_take(const struct store *s, uint64_t index, uint16_t ordinal);
MUST_CHECK enum err body_ref_drop(const struct store *s, uint64_t index, uint16_t ordinal, uint64_t entry_ms);

/* row: all but record_bytes and version is set by the caller; record is in the form that row->packed says. The email
 * starts with one reference and holds one to its body that the caller has accounted for. */
MUST_CHECK enum err email_put(const struct store *s, struct account_id a, uint64_t email, const struct email_row *row,
                              struct slice record);
/* Gives a row its body, which is the stub if the row is archived. */
void email_body_set(struct email_row *io, struct body_ref body);
/* Stores a row that was read and has got another body. It drops the reference to the old one. */
MUST_CHECK enum err email_replace(const struct store *s, const struct email_row *row, uint64_t entry_ms);
MUST_CHECK enum err email_ref_take(const struct store *s, struct account_id a, uint64_t email);
MUST_CHECK enum err email_ref_count(const struct store *s, struct account_id a, uint64_t email, uint32_t *out);
/* The last reference deletes the email, its location, its thread references and its reference to the body. */
MUST_CHECK enum err email_ref_drop(const struct store *s, struct account_id a, uint64_t email, uint64_t entry_ms);

/* Deletes an email, whatever refers to it, and its reference to the body. Its other rows stay. For copies of
 * accounts that are not whole. */
MUST_CHECK enum err email_drop_row(const struct store *s, struct account_id a, uint64_t email, uint64_t entry_ms);

/* Only the fixed part. ERR_CORRUPT when it is missing: a message row pointed at it. */
MUST_CHECK enum err email_get(const struct store *s, struct account_id a, uint64_t email, struct email_row *out);

/* The same for a number that may be gone: ERR_EXPUNGED. */
MUST_CHECK enum err email_find(const struct store *s, struct account_id a, uint64_t email, struct email_row *out);
/* Takes the fixed part from the start of a value, unchecked. False: that is too short or malformed. */
bool email_row_parse(struct slice value, struct email_row *out);

/* Walks emails as their numbers come: ascending ones are one cursor step each. */
struct email_reader {
    const struct store *store;
    struct account_id account;
    struct scan scan;
    struct buf long_record; /* a record in several chunks is put together here */
    struct buf sections;    /* of a packed record, decoded */
    struct buf adjusted;    /* The sections of a record that delivery fields have changed. */
    struct buf plain;       /* a packed record in the plain layout */
    uint64_t at;            /* email the cursor stands at, 0 = none */
    const uint8_t *page;    /* of memory, that was prefetched last */
};

MUST_CHECK enum err email_reader_open(struct email_reader *r, const struct store *s, struct account_id a);
void email_reader_close(struct email_reader *r);

/* What these give is valid until the next call (or write). ERR_CORRUPT when the email is missing or damaged. */

/* Only the fixed part. */
MUST_CHECK enum err email_reader_row(struct email_reader *r, uint64_t email, struct email_row *out);
/* With the record as it is stored, which describes the body without the delivery fields. */
MUST_CHECK enum err email_reader_stored(struct email_reader *r, uint64_t email, struct email_row *out,
                                        struct slice *out_record);
/* The next two call a codec, so apply must not use them. A record that was stored packed has no hashes for threads.
 * With the sections of the record that are needed; a packed one is decoded no further. */
MUST_CHECK enum err email_reader_record(struct email_reader *r, uint64_t email, enum pack_need need,
                                        struct email_row *out, struct msg_record *out_record);
/* With the whole record in the plain layout. */
MUST_CHECK enum err email_reader_get(struct email_reader *r, uint64_t email, struct email_row *out,
                                     struct slice *out_record);

/* Decodes the result of email_reader_stored, as far as `need` says. `sections` is the scratch of proto/pack/record.h.
 * `adjusted` is the scratch for adding the delivery fields; if it is NULL, the record describes only the body. */
MUST_CHECK enum err email_record_decode(const struct email_row *row, struct slice stored, enum pack_need need,
                                        struct buf *sections, struct buf *adjusted, struct msg_record *out);

/* --- threads (thread.c) --- */

/* THREADID (RFC 8474): a thread is messages that name each other and have the same base subject (RFC 5256). Looks up
 * the message's ids and gives the thread of the first one that is known, else `fresh`. out_parent: an id to index the
 * new email under besides its own (0: none). Reads only. */
MUST_CHECK enum err thread_find(const struct store *s, struct account_id a, const struct msg_record *m,
                                const struct u128 *fresh, uint8_t out_threadid[16], uint64_t *out_parent);
/* Takes or drops the references to thread rows that the email's row names. */
MUST_CHECK enum err thread_take(const struct store *s, struct account_id a, const struct email_row *row);
MUST_CHECK enum err thread_drop(const struct store *s, struct account_id a, const struct email_row *row);

#define THREAD_ROW_BYTES 20 /* thread id, le32 references */
