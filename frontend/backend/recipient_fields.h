/* Chooses the addresses for a recipient's X-Original-To and Delivered-To (proto/message/delivery_fields.h). */
#pragma once

#include "proto/base/arena.h"
#include "proto/message/delivery_fields.h"
#include "proto/schema/op.pb-c.h"
#include "proto/schema/read.pb-c.h"

/* Storage knows the usual values, so most recipients add no text to a request. */
struct recipient_fields {
    const char *original_to;  /* NULL stands for the recipient's address. */
    const char *delivered_to; /* NULL stands for the account's name. */
};

/* `address` has led to the target. `orcpt` is "" unless a trusted party has recorded an earlier address, which then
 * becomes X-Original-To. The results are allocated in the arena. Fails with ERR_NOMEM or ERR_LIMIT. */
MUST_CHECK enum err recipient_fields_choose(const Pb__ResolvedTarget *t, const char *address, const char *orcpt,
                                            struct arena *arena, struct recipient_fields *out);
/* Returns whether the resolved address has matched a catch-all alias. */
bool recipient_fields_is_caught(const Pb__ReadResolveResult *to);
/* Returns only the address for X-Original-To. Fails with ERR_NOMEM. */
MUST_CHECK enum err recipient_fields_original_to(const char *address, const char *orcpt, struct arena *arena,
                                                 const char **out);
/* Chooses the fields for an account that was not found by resolving an address. */
MUST_CHECK enum err recipient_fields_of_account(const char *name, const char *address, struct arena *arena,
                                                struct recipient_fields *out);
/* Returns the length of the texts that the fields add to a request. */
size_t recipient_fields_request_bytes(struct recipient_fields f);
/* Asks storage to insert the fields at this offset of the body. The cluster must have FEATURE_DELIVERED_TO. */
void recipient_fields_fill(struct recipient_fields f, uint16_t offset, Pb__Recipient *io);
/* Writes to `text` the lines that storage will insert, and returns them. */
struct slice recipient_fields_format(struct recipient_fields f, const char *address, const char *account_name,
                                     uint8_t text[DELIVERY_FIELDS_BYTES_MAX]);
