/* The syntax of DMARC records (RFC 9989, 4.7 and 4.8). Pure. */
#pragma once

#include "frontend/verify/verdict.h"
#include "proto/base/arena.h"

#define DMARC_RUA_BYTES_MAX 2048

/* psd=: whether the record's domain is a public suffix. */
enum dmarc_suffix { DMARC_SUFFIX_UNKNOWN, DMARC_SUFFIX_YES, DMARC_SUFFIX_NO };

/* Whether a TXT record says that it is DMARC. The functions below take only such a text. */
bool dmarc_is_record(struct slice text);
enum dmarc_suffix dmarc_record_suffix(struct slice text);
/* out->domain is "", and out->rua lies in the arena. A record without a valid policy counts as p=none if it has an
 * address for reports, and is ERR_INVAL otherwise (RFC 9989, 4.10.1). ERR_NOMEM. */
MUST_CHECK enum err dmarc_record_parse(struct slice text, struct arena *arena, struct dmarc_record *out);
