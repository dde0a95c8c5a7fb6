/* Computes the SHA-256 of data that arrives in pieces. */
#pragma once

#include "proto/base/err.h"
#include "proto/base/id.h"
#include "proto/base/slice.h"

struct digest;

/* ERR_NOMEM. */
MUST_CHECK enum err digest_new(struct digest **out);
void digest_add(struct digest *d, struct slice bytes);
/* Returns the first half of the hash of all that was added. */
struct u128 digest_half(const struct digest *d);
/* *io may be NULL, and is afterwards. */
void digest_free(struct digest **io);
