/* Reads and writes the checkpoint file of a volume. A checkpoint identifies an LMDB snapshot that is completely on
 * disk, and the last record of the write-ahead log (WAL) that the snapshot contains.
 *
 * LMDB commits without a flush (lmdb_checkpoint.c), so after a power failure its two meta pages may point to trees
 * that are not on disk. A checkpoint is taken when everything up to some commit has been flushed, and saves that
 * commit's meta page. A read transaction of the running process keeps LMDB from reusing the tree's pages until the
 * next checkpoint. Restoring the saved meta page therefore yields exactly that snapshot, whatever else is in the
 * file.
 *
 * Guarantees: The file PATH-checkpoint has two checksummed slots of one block each, which are written alternately. A
 * torn write leaves the older slot intact. The WAL records that follow the older checkpoint still exist then,
 * because they are overwritten only after the newer slot has been flushed.
 *
 * Threads: There are no locks, so only one thread at a time may use a struct checkpoint_file. Reads and writes block
 * on the disk.
 *
 * Failures: A slot with a wrong checksum is ignored. After ERR_IO from a write, the caller cannot know what is on
 * disk, and must not continue to use the store. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/buf.h"

/* Number of bytes at the start of LMDB's meta page (lmdb_page.h) that a checkpoint saves. */
#define CHECKPOINT_META_BYTES 256

struct checkpoint {
    uint64_t store;      /* The store id: a random number that every WAL record of this store also contains. */
    uint64_t seq;        /* Sequence number of the last WAL record that the snapshot contains. */
    uint64_t txnid;      /* LMDB's transaction id of the snapshot. */
    uint32_t page_bytes; /* LMDB's page size. */
    uint8_t meta[CHECKPOINT_META_BYTES];
};

struct checkpoint_file {
    int fd;
    /* Generation number of the newer of the file's two checkpoint slots, or 0 if no slot is valid. */
    uint64_t generation;
};

/* Opens the checkpoint file of the volume at `path`. If `create` is true, a missing file is created, and the caller
 * must sync the directory. Returns ERR_NOTFOUND if the file is missing and was not created, and ERR_IO if it cannot
 * be opened. The reason is written to `why`. */
MUST_CHECK enum err checkpoint_open(const char *path, bool create, struct checkpoint_file *out, struct buf *why);
void checkpoint_close(struct checkpoint_file *f);

/* Reads the newest intact checkpoint into `out`. Returns ERR_NOTFOUND if neither of the file's two slots is intact,
 * and ERR_IO if the file cannot be read. */
MUST_CHECK enum err checkpoint_read(struct checkpoint_file *f, struct checkpoint *out);
/* Writes checkpoint `c` into the older of the file's two slots, and blocks until it is flushed. Returns ERR_IO if
 * the write or flush failed; the outcome is then unknown. Returns ERR_FULL if there is no disk space. That can
 * happen only at the first checkpoint, which allocates both slots. */
MUST_CHECK enum err checkpoint_write(struct checkpoint_file *f, const struct checkpoint *c);

/* Rewrites and flushes the file's newest checkpoint. `c` must be the checkpoint that checkpoint_read returned. If an
 * earlier process failed to flush that checkpoint, it may exist only in the page cache, so nothing may depend on it
 * until this call succeeds. Returns ERR_IO if the write or flush failed; the outcome is then unknown. */
MUST_CHECK enum err checkpoint_affirm(const struct checkpoint_file *f, const struct checkpoint *c);

/* Writes the store's random id into the LMDB file `fd`, at an offset that LMDB never writes, and flushes it. This is
 * the last step of creating a store, so if a file has a store id, its checkpoint file and WAL must have existed. The
 * id also reveals an LMDB file that was placed next to another store's checkpoint and WAL. Returns ERR_IO if the
 * write or flush fails. */
MUST_CHECK enum err checkpoint_store_id_write(int fd, uint64_t store);
/* Reads the store id from the volume's LMDB file `fd`. Sets *out_store to 0 if the file has no store id. Returns
 * ERR_IO if the file cannot be read. */
MUST_CHECK enum err checkpoint_store_id_read(int fd, uint64_t *out_store);
/* Reads CHECKPOINT_META_BYTES of the meta page of transaction `txnid` from the volume's LMDB file `fd`. Returns
 * ERR_CORRUPT if the page is invalid or belongs to another transaction, and ERR_IO if it cannot be read. */
MUST_CHECK enum err checkpoint_meta_read(int fd, uint64_t txnid, uint32_t page_bytes, uint8_t *out_meta);
/* Resets the volume's LMDB file `fd` to checkpoint `c`, by rewriting and flushing those meta pages that need it.
 * LMDB must not have the file open. Returns ERR_CORRUPT, without writing, if the file is not an LMDB file, belongs
 * to another store, or is older than the checkpoint. Returns ERR_IO if a read, write or flush fails. */
MUST_CHECK enum err checkpoint_restore(int fd, const struct checkpoint *c);
