/* Tracks the pages that LMDB has written to the page cache since the last checkpoint, and writes them to disk for
 * the next checkpoint.
 *
 * A flush of the write-ahead log waits for all requests that are ahead of it in the disk's queue. So a checkpoint
 * does not leave all its pages to one flush of the file, but writes them in batches before that flush. The requests
 * of a batch are in flight together, however far apart its pages are.
 *
 * Guarantees: A batch has at most 32 requests or 1 MiB. The pages are not durable until the caller has flushed the
 * file.
 *
 * Threads: There are no locks. The writer's thread fills a set, and then hands it to the checkpoint thread.
 * written_pages_write blocks on the disk.
 *
 * Failures: No error is reported. Pages that could not be recorded or written are left to the caller's flush. */
#pragma once

#include "proto/base/buf.h"
#include "storage/kv/lmdb_page.h"

struct written_pages {
    struct buf numbers; /* Array of uint64_t page numbers. */
};

void written_pages_init(struct written_pages *w);
void written_pages_fini(struct written_pages *w);
/* Adds the pages that `txn` has changed. Call it just before LMDB commits `txn`. Pages that do not fit into the set
 * are left to the checkpoint's flush. */
void written_pages_add(struct written_pages *w, const struct lmdb_write_txn *txn);
/* Writes the recorded pages of file `fd` to disk, waits for the writes, and empties the set. The caller must flush
 * the file afterwards, and that flush reports any write error. */
void written_pages_write(struct written_pages *w, int fd, uint32_t page_bytes);
