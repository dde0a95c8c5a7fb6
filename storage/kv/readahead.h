/* Provides read-ahead for a mapped file in which a page fault reads only one page (MDB_NORDAHEAD). Most requests
 * need a few pages that are far apart. A scan needs many pages that are close together, and would wait for each of
 * them in turn.
 *
 * A thread counts as scanning once one of its transactions has used many pages and has had to read some from the
 * disk. From then on, a whole window of 512 KiB is read when the thread uses 16 of its pages. While earlier windows
 * have proved useful, a window is read as soon as one of its pages is used. The scan ends when the thread has read
 * nothing from the disk for a second.
 *
 * Guarantees: The module only advises the kernel (madvise), and never dereferences the addresses that it is given.
 *
 * Threads: Any thread may call it. All state is thread-local.
 *
 * Failures: No function can fail. Errors of madvise are ignored. */
#pragma once

#include <stddef.h>
#include <stdint.h>

/* Notes that the calling thread begins a transaction, and ends any readahead_suspend. */
void readahead_begin(void);
/* Turns off read-ahead on this thread until its next transaction. This is for a transaction that requests its own
 * pages (lmdb_load.h), for which read-ahead would only add pages that it does not need. */
void readahead_suspend(void);
/* Notes that the calling thread uses the page that contains `p`, which may trigger read-ahead. `p` need not be
 * within the map. */
void readahead_record(const void *p);

/* Asks the kernel to read the pages that hold the `n` bytes at `p`, without waiting for them. */
void readahead_fetch(const void *p, size_t n);
/* Returns the number of bytes that the calling thread has read from disks since it started, including read-ahead. */
uint64_t readahead_read_bytes(void);
