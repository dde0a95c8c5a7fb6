/* Sorts the ARC fields of a header into their sets, and checks the form of the chain (RFC 8617, 5.2, steps 1 to 3).
 * Pure. */
#pragma once

#include "frontend/verify/dkim/dkim_header.h"

#define ARC_SETS_MAX 50

/* In the order in which a seal covers them. */
enum arc_field { ARC_RESULTS, ARC_SIGNATURE, ARC_SEAL };
#define ARC_FIELDS 3

struct arc_sets {
    struct dkim_header_field fields[ARC_SETS_MAX][ARC_FIELDS]; /* of instance i at i - 1 */
    uint32_t highest;                                          /* may be above ARC_SETS_MAX, which is a fault */
    bool ended;                                                /* the newest seal says cv=fail */
    const char *fault; /* NULL: all sets up to the highest are whole and in order */
};

/* Has the header any ARC field? */
bool arc_sets_present(struct slice header);
/* The sets are all zeros before. */
void arc_sets_collect(struct slice header, struct arc_sets *sets);
/* Does the value of an ARC-Authentication-Results field say dmarc=pass? Then out_author is the domain that it names, or
 * empty. */
bool arc_results_dmarc_passed(struct slice value, struct slice *out_author);
