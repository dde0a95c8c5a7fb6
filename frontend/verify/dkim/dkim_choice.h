/* Chooses the DKIM-Signature fields that are checked. If there are too many, those whose domain is nearest to the
 * author's are taken, and among equals the older ones: added signatures shall not hide the author's. Pure. */
#pragma once

#include "frontend/verify/verdict.h"
#include "frontend/verify/dkim/dkim_header.h"

struct dkim_choice {
    struct dkim_header_field fields[DKIM_SIGNATURES_MAX]; /* in the header's order */
    uint32_t n;
};

/* ERR_NOMEM. */
MUST_CHECK enum err dkim_choice_make(struct slice header, struct dkim_choice *out);
