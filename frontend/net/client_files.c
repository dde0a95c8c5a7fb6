#include "frontend/net/client_files.h"

#include "proto/base/minmax.h"

static uint64_t client_files_max = UINT32_MAX; /* atomic */
static uint64_t client_files_open;             /* atomic */

void client_files_limit_set(uint64_t files)
{
    __atomic_store_n(&client_files_max, u64_min(files, UINT32_MAX), __ATOMIC_RELAXED);
}

bool client_files_take(enum client_file kind)
{
    const uint64_t max = __atomic_load_n(&client_files_max, __ATOMIC_RELAXED) + kind;
    if (__atomic_add_fetch(&client_files_open, 1, __ATOMIC_RELAXED) <= max) {
        return true;
    }
    client_files_release();
    return false;
}

void client_files_release(void)
{
    (void)__atomic_sub_fetch(&client_files_open, 1, __ATOMIC_RELAXED);
}
