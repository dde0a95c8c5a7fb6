/* The pages that LMDB has written to the page cache since a checkpoint, and their way to the disk.
 *
 * A flush of the WAL waits for all requests that are ahead of it in the disk's queue. So a checkpoint does not leave
 * its pages to one flush of the file, but writes them in batches before that flush. The requests of a batch are in
 * flight together, however far apart its pages are. */
#pragma once

#include "proto/base/buf.h"
#include "storage/kv/lmdb_page.h"

struct written_pages {
    struct buf numbers; /* uint64_t */
};

void written_pages_init(struct written_pages *w);
void written_pages_fini(struct written_pages *w);
/* Adds the pages of a transaction that is about to be committed. A page that finds no memory is left to the flush. */
void written_pages_add(struct written_pages *w, const struct lmdb_write_txn *txn);
/* Writes the pages, waits for them, and empties the set. The caller flushes the file afterwards, which reports errors.
 */
void written_pages_write(struct written_pages *w, int fd, uint32_t page_bytes);
