/* This module opens, lends out and deletes the file of the full-text index, <data_dir>/text.mdb. Besides the rows of
 * storage/text, the file has a header row with its format version, cluster and node.
 *
 * Guarantees: A file whose header names another version, cluster or node is never used. The file is not closed or
 * deleted while a search has borrowed it.
 *
 * Threads: Only the indexer thread opens, writes and deletes the file. Any thread may borrow it. Closing or deleting
 * it blocks until every borrower has returned it.
 *
 * Failures: A damaged file is deleted and created again. That loses no mail, because the index is derived from the
 * store. Without an index, searches read the messages themselves. */
#pragma once

#include <pthread.h>

#include "storage/node/indexer/index_host.h"

struct index_file {
    const struct index_host *host;
    char path[1100];
    /* The wall-clock time at which the last daily sweep began, which removes deleted mail from the index. Before the
     * first sweep, the time at which the index file was created. */
    uint64_t swept_ms;
    struct kv *kv; /* The open index, or NULL while it is closed. It is changed only with `lock` held. */
    uint32_t borrowed;
    pthread_mutex_t lock;
    pthread_cond_t returned;
};

void index_file_init(struct index_file *f, const struct index_host *host);
/* Waits until every index_file_borrow has been matched by index_file_return, closes the index, and destroys the
 * lock. */
void index_file_fini(struct index_file *f);
/* Opens the full-text index, and creates its file if that is missing. A file that is damaged, belongs to another
 * node or has another format version is logged and replaced by an empty one. Returns an error from kv_cache_open if
 * no new file can be created or if the flag *stop was set. */
MUST_CHECK enum err index_file_open(struct index_file *f, const bool *stop, struct buf *why);
/* Returns the size of the index file on disk, whether or not it is open, or 0 if there is no file. */
uint64_t index_file_bytes(const struct index_file *f);
/* Waits until every index_file_borrow has been matched by index_file_return, and then closes and deletes the index
 * file. Logs `reason` if there was a file. */
void index_file_delete(struct index_file *f, const char *reason);
/* Writes f->swept_ms to the index file's header row, so that it survives a restart. The file must be open. */
MUST_CHECK enum err index_file_save(struct index_file *f);

/* Returns the open index, which the caller must give back with index_file_return. Returns NULL if there is no index
 * now, in which case index_file_return must not be called. Any thread may call it. */
struct kv *index_file_borrow(struct index_file *f);
void index_file_return(struct index_file *f);
