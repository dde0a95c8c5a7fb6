/* Keeps the process's page tables within a budget, however large a store's file is.
 *
 * The kernel allocates a page table of 4 KiB for each 2 MiB of a map that is ever read, and evicting the pages does not
 * free it. Reading all of a 12 TB file would therefore take 23 GB. So a thread watches the size of the page tables, and
 * maps parts of the file again at the same address, which frees their tables. Readers need no lock: their pointers stay
 * valid, and the next access finds the page in the page cache. */
#pragma once

#include "proto/base/job.h"
#include "storage/kv/lmdb_page.h"

#define PAGE_TABLES_BUDGET_BYTES ((uint64_t)256 << 20)

/* It must be zeroed before it is started. */
struct page_tables {
    struct job job;
    struct lmdb_map map;
    uint64_t budget_bytes;
    uint64_t next_offset; /* The part of the map that is mapped again next begins here. */
    uint64_t faults;      /* The number of the process's page faults when tables were last freed. */
};

/* The map must be shared, read-only and without read-ahead. A map that is too small to matter gets no thread.
 * ERR_NOMEM. */
MUST_CHECK enum err page_tables_start(struct page_tables *t, const struct lmdb_map *map, uint64_t budget_bytes);
/* Call this before the file is unmapped. It does nothing if no thread was started. */
void page_tables_stop(struct page_tables *t);
