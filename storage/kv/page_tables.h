/* Keeps the process's page tables within a budget, however large a store's file is.
 *
 * The kernel allocates a page table of 4 KiB for each 2 MiB of a map that is ever read, and evicting the pages does
 * not free it. Reading all of a 12 TB file would therefore take 23 GB. So a thread watches the size of the page
 * tables, and remaps parts of the file at the same address, which frees their tables.
 *
 * Guarantees: Pointers into the map stay valid, and remapping evicts nothing from the page cache. Remapping begins
 * when the tables exceed half of the budget.
 *
 * Threads: page_tables_start starts one thread for the map, and page_tables_stop joins it. Readers of the map need
 * no lock.
 *
 * Failures: If remapping fails, the process aborts, because the old mapping may be gone. Without /proc, the size of
 * the tables is estimated from the number of page faults. */
#pragma once

#include "proto/base/job.h"
#include "storage/kv/lmdb_page.h"

#define PAGE_TABLES_BUDGET_BYTES ((uint64_t)256 << 20)

/* State of the thread that limits one map's page tables. The caller zeroes it before page_tables_start. */
struct page_tables {
    struct job job;
    struct lmdb_map map;
    uint64_t budget_bytes;
    uint64_t next_offset; /* Offset of the part of the map that will be remapped next. */
    uint64_t faults;      /* The process's page fault count at the time when page tables were last freed. */
};

/* Starts the thread that keeps the page tables within `budget_bytes`, unless `map` is too small to need one. The map
 * must be shared, read-only and without read-ahead. Returns ERR_NOMEM if the thread cannot be started. */
MUST_CHECK enum err page_tables_start(struct page_tables *t, const struct lmdb_map *map, uint64_t budget_bytes);
/* Stops and joins the thread, if one was started. Call it before the file is unmapped. */
void page_tables_stop(struct page_tables *t);
