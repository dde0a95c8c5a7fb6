/* Read-ahead for a mapped file whose misses read one page each (MDB_NORDAHEAD). Most requests need a few pages that lie
 * far apart. A scan needs many that lie close together, and would wait for each of them in turn.
 *
 * A thread scans once one of its transactions has used many pages and has had to read some from the disk. From then on,
 * a window of the file is read whole when the thread uses several of its pages, or at the first one while that keeps
 * paying. The scan ends when the thread has read nothing for a second. All state is the calling thread's own. */
#pragma once

#include <stddef.h>
#include <stdint.h>

/* The thread begins a transaction. */
void readahead_begin(void);
/* The transaction requests its own pages (lmdb_load.h), so windows would only add pages that it does not need. */
void readahead_suspend(void);
/* The thread uses the page of this address, which need not lie in the map. */
void readahead_record(const void *p);

/* Starts to read the pages of these bytes, and does not wait. */
void readahead_fetch(const void *p, size_t n);
/* What the thread has read from disks since it began, pages that it has asked for included. */
uint64_t readahead_read_bytes(void);
