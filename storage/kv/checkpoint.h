/* The checkpoint of a volume: which of LMDB's states is whole on the disk, and from which record on the write-ahead log
 * must be carried out again.
 *
 * LMDB commits without a flush (lmdb_checkpoint.c), so after a power cut its two meta pages may point to trees that are
 * not on the disk. A checkpoint is made when everything up to some commit has been flushed. It keeps that commit's meta
 * page, and a read transaction of the running process keeps the tree's pages from being reused until the next
 * checkpoint. So putting the meta page back gives exactly that state, whatever else is in the file.
 *
 * The file, PATH-checkpoint, has two slots of one block, written in turn. A torn write leaves the older slot, and its
 * log records still exist: they are overwritten only after the newer slot is flushed. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/buf.h"

/* What a slot has of LMDB's meta page (lmdb_page.h). */
#define CHECKPOINT_META_BYTES 256

struct checkpoint {
    uint64_t store;      /* random number of this store: its log records carry it */
    uint64_t seq;        /* the last record that the state holds */
    uint64_t txnid;      /* LMDB's number of the state */
    uint32_t page_bytes; /* LMDB's */
    uint8_t meta[CHECKPOINT_META_BYTES];
};

struct checkpoint_file {
    int fd;
    uint64_t generation; /* of the newest slot; 0: none */
};

/* create: creates a missing file; the caller syncs the folder. ERR_NOTFOUND (without create), ERR_IO, with the reason
 * in why. */
MUST_CHECK enum err checkpoint_open(const char *path, bool create, struct checkpoint_file *out, struct buf *why);
void checkpoint_close(struct checkpoint_file *f);

/* The newest whole one. ERR_NOTFOUND: none. ERR_IO. */
MUST_CHECK enum err checkpoint_read(struct checkpoint_file *f, struct checkpoint *out);
/* Writes and flushes; blocks. ERR_IO: the outcome is unknown. ERR_FULL: only the first one, which makes the slots. */
MUST_CHECK enum err checkpoint_write(struct checkpoint_file *f, const struct checkpoint *c);

/* Writes the newest checkpoint, c, into its slot again, as it was read, and flushes it. After a failed flush it may
 * have been only in the system's memory; nothing may build on it then. ERR_IO: the outcome is unknown. */
MUST_CHECK enum err checkpoint_affirm(const struct checkpoint_file *f, const struct checkpoint *c);

/* Writes the store's number into the volume's file, and flushes it. This is the last step of making a store, so a file
 * with a store id has a checkpoint and a log, and a file that was put beside another store's is recognised. LMDB never
 * writes there. ERR_IO. */
MUST_CHECK enum err checkpoint_store_id_write(int fd, uint64_t store);
/* 0: the file has no store id. ERR_IO. */
MUST_CHECK enum err checkpoint_store_id_read(int fd, uint64_t *out_store);
/* The meta page of a state out of the volume's file. ERR_IO; ERR_CORRUPT: it is not of that transaction. */
MUST_CHECK enum err checkpoint_meta_read(int fd, uint64_t txnid, uint32_t page_bytes, uint8_t *out_meta);
/* Puts the state back into the volume's file, which LMDB must not have open, and flushes it. Pages that are right
 * already are not written. ERR_CORRUPT: the file is no LMDB file, of another store, or older than the checkpoint;
 * nothing is written then. ERR_IO. */
MUST_CHECK enum err checkpoint_restore(int fd, const struct checkpoint *c);
