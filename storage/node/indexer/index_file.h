/* The file of the index, <data_dir>/text.mdb. Besides the rows of storage/text it has one that says whose it is.
 * The indexer's thread opens, writes and deletes it; searches borrow it. */
#pragma once

#include <pthread.h>

#include "storage/node/indexer/index_host.h"

struct index_file {
    const struct index_host *host;
    char path[1100];
    uint64_t swept_ms; /* wall clock: when the last sweep began, or the file was made */
    struct kv *kv;     /* NULL: it is closed. Changed under the lock */
    uint32_t borrowed;
    pthread_mutex_t lock;
    pthread_cond_t returned;
};

void index_file_init(struct index_file *f, const struct index_host *host);
/* Closes it. */
void index_file_fini(struct index_file *f);
/* A file that is damaged, another node's or of another version is logged and made anew. Errors as kv_cache_open: no
 * new one could be made, or *stop was set. */
MUST_CHECK enum err index_file_open(struct index_file *f, const bool *stop, struct buf *why);
/* Of the file on the disk, open or not; 0: there is none. */
uint64_t index_file_bytes(const struct index_file *f);
/* Waits for those who have borrowed it, and deletes it. Logs the reason if there was a file. */
void index_file_delete(struct index_file *f, const char *reason);
/* Saves swept_ms for later starts. */
MUST_CHECK enum err index_file_save(struct index_file *f);

/* Any thread. NULL: there is no index now, and nothing is to be returned. */
struct kv *index_file_borrow(struct index_file *f);
void index_file_return(struct index_file *f);
