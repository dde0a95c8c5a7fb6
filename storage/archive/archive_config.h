/* The keys archive.* that say what is archived and deleted when. */
#pragma once

#include <stdint.h>

struct archive_config {
    uint64_t after_ms;
    uint64_t settle_ms;
    uint64_t keep_ms;
    uint64_t interval_ms;       /* not 0 */
    uint64_t scrub_interval_ms; /* 0: passes download no pack whose size is right */
    uint64_t bytes_per_s;       /* 0: no bound */
};
