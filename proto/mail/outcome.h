/* The bounds of outcomes and pending deliveries (proto/schema/outcome.proto), on which frontends and storage agree.
 * They bound what one entry writes. A request beyond them is refused as a whole with ERR_LIMIT, and a malformed outcome
 * with ERR_INVAL. A request that names a pending delivery which is not there is refused with ERR_EXPIRED. */
#pragma once

#include <stddef.h>

#include "proto/rpc/transport/frame.h"
#include "proto/schema/outcome.pb-c.h"

#define OUTCOME_KEY_BYTES 16

/* Of one outcome. Its `otherwise` and `beyond` have these bounds again, each for itself. */
#define OUTCOME_COPIES_MAX 64
#define OUTCOME_DUP_RECORDS_MAX 64 /* also of `unless`, and of the keys of one ReadMarks */
#define OUTCOME_MAILS_MAX 32       /* each has at least one parcel */
#define OUTCOME_PARCELS_MAX 200    /* of all its mails together, except journal copies */
#define OUTCOME_KEYWORDS_MAX 128   /* of one copy; further ones are left out */

/* Of one request with `outcomes` or `pending`, counting the recipients of its handoffs too. Any single outcome fits
 * into the load. Outcomes that do not fit beside the others can go into pending deliveries. */
#define OUTCOME_REQUEST_BYTES_MAX (RPC_FRAME_BYTES_MAX - 16 * 1024) /* packed, without the attachment */
#define OUTCOME_REQUEST_LOAD_MAX 4096                               /* the sum of outcome_load */
#define OUTCOME_REQUEST_PENDING_MAX 1024                            /* the sum of all n_parts */
#define OUTCOME_REQUEST_PENDING_BYTES_MAX                                                                              \
    (32u * 1024 * 1024) /* of those pending deliveries' requests, without bodies */

/* A pending delivery that nobody has activated for so long is dropped. */
#define OUTCOME_PENDING_LIFETIME_MS 600000u

/* Measures the work that an outcome can cause, whichever way it is chosen. A plain copy counts 1. */
size_t outcome_load(const Pb__Outcome *o);
