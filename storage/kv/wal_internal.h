/* Defines the record layout and the in-memory state of the write-ahead log (wal.h). They are shared by wal.c, which
 * writes records, and wal_replay.c, which reads them at startup.
 *
 * Guarantees: A record on disk is padded with zeros to a multiple of WAL_BLOCK_BYTES. Its checksum covers the header
 * from WAL_CRC_FROM on, and the payload.
 *
 * Threads: struct wal has no lock, and belongs to the writer's thread.
 *
 * Failures: wal_record_bytes cannot fail. wal.h describes how writing and replaying fail. */
#pragma once

#include "storage/kv/wal.h"

#define WAL_FILES 2
#define WAL_MAGIC UINT32_C(0x6c617750) /* The bytes "Pwal" in little-endian order. */
#define WAL_HEAD_BYTES 32
#define WAL_CRC_AT 4
#define WAL_CRC_FROM 8 /* Offset of the first byte of a record that the checksum covers. */
#define WAL_CHANGE_BYTES 8
/* Records up to this size are written with O_DIRECT, because the page cache accounts for a third of the CPU time of
 * flushing them. */
#define WAL_DIRECT_BYTES_MAX ((size_t)256 << 10)

enum wal_kind { WAL_COMMIT = 1, WAL_VOID = 2 };
enum wal_change_kind { WAL_PUT = 1, WAL_DEL = 2 };

struct wal {
    int fds[WAL_FILES];
    int direct_fds[WAL_FILES];  /* The WAL files opened with O_DIRECT, or -1 if the file system refuses that. */
    uint64_t filled[WAL_FILES]; /* Size of each file. Writes below this offset need no new blocks. */
    int now;                    /* Index of the file that is being written. */
    uint64_t at;                /* Offset of the next record in the current file. */
    uint64_t seq;               /* Sequence number of the last record. */
    uint64_t store;
    struct buf record; /* The record that is being built, including space for its header. */
    /* Number of bytes at the start of `record`, including the header, that belong to earlier transactions which
     * wal_defer ended without writing them. */
    size_t deferred_n;
    /* True if the last record that was written contained the changes that wal_defer had kept. */
    bool deferred_done;
    size_t changes_n;     /* Number of changes in the current transaction. */
    const uint8_t *later; /* Address in the store of the value that wal_fetch must copy. */
    size_t later_to;      /* Offset in `record` to which wal_fetch copies the value. */
    size_t later_n;       /* Size of the value that wal_fetch must copy, or 0 if there is none. */
    /* Space for a block-aligned copy of a record, which O_DIRECT requires. */
    uint8_t direct_room[WAL_DIRECT_BYTES_MAX + WAL_BLOCK_BYTES];
};

struct wal_head {
    uint64_t seq;
    enum wal_kind kind;
    uint32_t payload_n;
};

/* Returns the size on disk of a record with `payload_n` bytes of payload, including header and padding. */
uint64_t wal_record_bytes(size_t payload_n);
