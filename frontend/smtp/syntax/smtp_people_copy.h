/* A copy of the From, Sender and Resent-From fields of a header that is in memory. It shows whether a filter has
 * changed them. Pure. */
#pragma once

#include "frontend/smtp/syntax/smtp_head.h"

enum { SMTP_PEOPLE_FROM, SMTP_PEOPLE_SENDER, SMTP_PEOPLE_RESENT_FROM, SMTP_PEOPLE_NAMES };

struct smtp_people_copy {
    struct buf fields[SMTP_PEOPLE_NAMES];
};

/* Copies the fields from `header`. Fails with ERR_NOMEM. Call smtp_people_copy_fini even after a failure. */
MUST_CHECK enum err smtp_people_copy_init(struct smtp_people_copy *c, struct slice header);
/* Frees the copy, which may also be all zeros. */
void smtp_people_copy_fini(struct smtp_people_copy *c);
bool smtp_people_copy_equal(const struct smtp_people_copy *a, const struct smtp_people_copy *b);
/* Returns the fields as slices that point into the copy. */
struct smtp_head_people smtp_people_copy_fields(const struct smtp_people_copy *c);
