/* The numbers of the emails that an account has within a range. */
#pragma once

#include "storage/mailbox/key.h"

struct text_walk {
    struct scan scan;
    uint32_t first;
    uint32_t last;
};

MUST_CHECK enum err text_walk_open(struct text_walk *w, const struct store *shard, struct account_id a, uint32_t first,
                                   uint32_t last);
/* ERR_NOTFOUND at the end. */
MUST_CHECK enum err text_walk_next(struct text_walk *w, uint32_t *out_email);
void text_walk_close(struct text_walk *w);
