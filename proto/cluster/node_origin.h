/* What a node reports about itself in ReadOrigin. The members have the meanings of those in ReadOriginResult. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct node_origin {
    bool is_copy;
    bool was_copied; /* The housekeeper's thread clears this member atomically. */
    uint32_t
        uids_to_skip; /* Applies if the whole cluster was copied. It is 0 below LEVEL_OWNERSHIP, and not reported. */
    uint64_t buckets; /* The archiver's thread updates this member atomically. */
};

static inline bool node_origin_was_copied(const struct node_origin *o)
{
    return __atomic_load_n(&o->was_copied, __ATOMIC_ACQUIRE);
}
