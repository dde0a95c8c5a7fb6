/* The delivery fields of one recipient's copy of a message:
 *
 *     X-Original-To: orders@example.com
 *     Delivered-To: ben@example.com
 *
 * Recipients share the stored body and its record, so neither contains these fields. Readers insert them with the
 * functions here. Those are pure, and any thread may call them. */
#pragma once

#include "proto/message/message.h"

#define DELIVERY_ADDRESS_BYTES_MAX 512
#define DELIVERY_FIELDS_FIXED_BYTES (sizeof("X-Original-To: \r\nDelivered-To: \r\n") - 1)
#define DELIVERY_FIELDS_BYTES_MAX (DELIVERY_FIELDS_FIXED_BYTES + (size_t)2 * DELIVERY_ADDRESS_BYTES_MAX)

/* This is also the stored form, which ends after the addresses. */
struct delivery_fields {
    uint16_t offset;          /* The position in the shared body at which the fields are inserted. */
    uint16_t delivered_bytes; /* The length of the address in Delivered-To. 0: the copy has no delivery fields. */
    uint16_t original_bytes;  /* The length of the address in X-Original-To. 0: both fields have the first address. */
    uint8_t addresses[2 * DELIVERY_ADDRESS_BYTES_MAX];
};

/* Returns the number of octets that the fields add to the message. */
static inline uint32_t delivery_fields_bytes(const struct delivery_fields *f)
{
    if (f->delivered_bytes == 0) {
        return 0;
    }
    return (uint32_t)DELIVERY_FIELDS_FIXED_BYTES + f->delivered_bytes +
           (f->original_bytes != 0 ? f->original_bytes : f->delivered_bytes);
}

static inline struct slice delivery_fields_stored(const struct delivery_fields *f)
{
    return slice_make(f, offsetof(struct delivery_fields, addresses) + f->delivered_bytes + f->original_bytes);
}

/* Reads the stored form from the start of `stored`. Returns false if it is malformed or lies outside the body. */
bool delivery_fields_parse(struct slice stored, uint32_t body_bytes, struct delivery_fields *out);

/* An address that is empty, too long or contains a control character is unusable. An unusable `original_to` is replaced
 * by `delivered_to`, and with an unusable `delivered_to` there are no fields. Apply depends on these rules. */
void delivery_fields_init(struct delivery_fields *f, uint16_t offset, const char *original_to,
                          const char *delivered_to);

/* Returns where the fields belong in a message that begins with `start`: after a leading Return-Path, or else at 0. */
uint16_t delivery_fields_offset(struct slice start);
/* Returns the length of the delivery fields with which `header` begins, or 0 if it begins with other fields. */
size_t delivery_fields_scan(struct slice header);

/* Writes both lines to `text`, and returns them. */
struct slice delivery_fields_format(const struct delivery_fields *f, uint8_t text[DELIVERY_FIELDS_BYTES_MAX]);

/* --- reading a copy --- */

/* Returns how many of the copy's first `offset` octets belong to the shared body. */
uint32_t delivery_fields_body_offset(const struct delivery_fields *f, uint32_t offset);

struct shared_body {
    enum err (*read)(const void *ctx, uint32_t offset, uint32_t bytes, struct buf *out); /* It appends the range. */
    const void *ctx;
};

/* Appends a range that lies within the copy, with one read of the body. After an error `out` is unchanged. */
MUST_CHECK enum err delivery_fields_read(const struct delivery_fields *f, struct shared_body body, uint32_t offset,
                                         uint32_t bytes, struct buf *out);

/* The first `fields_bytes` octets of a range are delivery fields that belong after the next `distance` octets. */
struct delivery_fields_move {
    uint32_t fields_bytes;
    uint32_t distance;
};

/* Works like delivery_fields_read, but leaves the fields before the range's other octets. It is for a reader that does
 * not have the body's octets yet. Once they are there, delivery_fields_move_apply puts the fields in their place. */
MUST_CHECK enum err delivery_fields_read_unmoved(const struct delivery_fields *f, struct shared_body body,
                                                 uint32_t offset, uint32_t bytes, struct buf *out,
                                                 struct delivery_fields_move *out_move);
void delivery_fields_move_apply(struct delivery_fields_move move, uint8_t *range);

/* Turns the record of the shared body into the record of the copy. The changed sections replace the content of
 * `scratch`. Fails with ERR_LIMIT or ERR_NOMEM. */
MUST_CHECK enum err delivery_fields_adjust_record(const struct delivery_fields *f, struct buf *scratch,
                                                  struct msg_record *io);
/* Adjusts only the sizes and the number of lines, for a reader that needs neither header fields nor parts. */
void delivery_fields_adjust_sizes(const struct delivery_fields *f, struct msg_record *io);
