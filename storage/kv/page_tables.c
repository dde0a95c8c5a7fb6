#include "storage/kv/page_tables.h"

#include <errno.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "proto/base/metrics.h"
#include "proto/base/metrics_process.h"
#include "proto/base/minmax.h"
#include "storage/kv/lmdb_internal.h"

#define MAPPED_BYTES_PER_TABLE_BYTE 512
/* Other threads' page faults can wait while a part is mapped again. A part of this size and alignment also has a table
 * of the next level to itself, which is freed with it. */
#define PART_BYTES ((uint64_t)1 << 30)
#define PARTS_PER_MEASUREMENT 16

/* These are fractions of the budget. Its other half is for what readers add while tables are being freed. */
#define FREEING_BEGINS_SHARE 2
#define FREEING_ENDS_SHARE 4
#define NEGLIGIBLE_SHARE 8

#define WATCH_MS 20 /* A thread that reads scattered pages from memory adds up to 2 MiB of tables per millisecond. */
#define SMALL_FILE_WATCH_MS 1000

METRIC_COUNTER(metric_remaps, "pillarbox_store_remaps_total",
               "Number of times that parts of a store's file were remapped to free their page tables.");

static bool page_tables_are_negligible(const struct page_tables *t, uint64_t mapped_bytes)
{
    return mapped_bytes / MAPPED_BYTES_PER_TABLE_BYTE <= t->budget_bytes / NEGLIGIBLE_SHARE;
}

static uint64_t process_faults(void)
{
    struct rusage use = {.ru_minflt = 0};
    (void)getrusage(RUSAGE_SELF, &use);
    return (uint64_t)use.ru_minflt + (uint64_t)use.ru_majflt;
}

/* Without /proc, each page fault is assumed to have added a table. */
static uint64_t page_tables_measure(const struct page_tables *t)
{
    uint64_t bytes;
    if (process_page_tables_bytes(&bytes) == OK) {
        return bytes;
    }
    return (process_faults() - t->faults) * (uint64_t)getpagesize();
}

/* MADV_DONTNEED frees page tables only since Linux 6.14, whereas replacing a mapping always does. The system call is
 * made directly, because sanitizers take mmap() for a write to the whole range. */
static void page_tables_remap_part(struct page_tables *t)
{
    const uintptr_t address = (uintptr_t)t->map.base + t->next_offset;
    const uint64_t bytes = u64_min(PART_BYTES - address % PART_BYTES, t->map.bytes - t->next_offset);
    if (syscall(SYS_mmap, address, bytes, (long)PROT_READ, (long)(MAP_SHARED | MAP_FIXED), (long)t->map.fd,
                t->next_offset) == -1) {
        lmdb_fatal("mmap", strerror(errno), errno); /* The old mapping may be gone. */
    }
    (void)madvise((void *)address, bytes, MADV_RANDOM); /* With equal flags, the kernel merges the parts again. */
    t->next_offset += bytes;
}

/* Continues where the last call stopped, so that each part keeps its tables equally long. It passes over the file at
 * most once, because the remaining tables may belong to another map. */
static void page_tables_free(struct page_tables *t, uint64_t file_bytes)
{
    const uint64_t parts = file_bytes / PART_BYTES + 2;
    for (uint64_t i = 1; i <= parts && !job_stopping(&t->job); i++) {
        if (t->next_offset >= file_bytes) {
            t->next_offset = 0;
        }
        page_tables_remap_part(t);
        if (i % PARTS_PER_MEASUREMENT == 0 && page_tables_measure(t) <= t->budget_bytes / FREEING_ENDS_SHARE) {
            break;
        }
    }
    t->faults = process_faults();
    metric_inc(&metric_remaps);
}

/* Returns the time until the next check. */
static uint64_t page_tables_check(struct page_tables *t)
{
    struct stat st;
    if (fstat(t->map.fd, &st) != 0 || page_tables_are_negligible(t, (uint64_t)st.st_size)) {
        return SMALL_FILE_WATCH_MS;
    }
    if (page_tables_measure(t) > t->budget_bytes / FREEING_BEGINS_SHARE) {
        page_tables_free(t, u64_min((uint64_t)st.st_size, t->map.bytes));
    }
    return WATCH_MS;
}

static void page_tables_run(void *arg)
{
    struct page_tables *t = arg;
    while (job_sleep(&t->job, page_tables_check(t)) == OK) {
    }
}

enum err page_tables_start(struct page_tables *t, const struct lmdb_map *map, uint64_t budget_bytes)
{
    t->map = *map;
    t->budget_bytes = budget_bytes;
    metric_register(&metric_remaps);
    if (page_tables_are_negligible(t, map->bytes)) {
        return OK;
    }
    return job_start(&t->job, "pb-page-tables", page_tables_run, t);
}

void page_tables_stop(struct page_tables *t)
{
    job_stop(&t->job);
}
