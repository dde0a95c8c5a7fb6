/* The changes that a milter makes to a message. They go into a copy, so that the message stays as it was unless the
 * milter accepts it in the end. */
#pragma once

#include "frontend/filter/milter_packet.h"

#define MILTER_FIELD_CHANGES_MAX 1000 /* each costs a pass over the header */
#define MILTER_BODY_GROWTH_BYTES_MAX (UINT64_C(64) * 1024 * 1024)

struct milter_draft {
    struct spooled_message *original;
    struct spooled_message copy; /* its header once a field has changed, its body once that is replaced */
    uint32_t field_changes;
    bool replaces_body;
    bool after_cr;     /* the new body ends in a CR so far */
    enum err failure;  /* of the first change that could not be made */
    const char *wrong; /* what that was; static */
};

void milter_draft_init(struct milter_draft *d, struct spooled_message *original);
void milter_draft_fini(struct milter_draft *d);
/* Takes a packet of FIELD_INSERT, FIELD_CHANGE, BODY or ENVELOPE. A failure is kept for the commit, since it does not
 * matter if the milter refuses the message. */
void milter_draft_change(struct milter_draft *d, const struct milter_packet *p);
/* Makes all changes, or none and fails with the reason in why. */
MUST_CHECK enum err milter_draft_commit(struct milter_draft *d, struct buf *why);
