/* The write-ahead log's layout and state, shared by wal.c (writing) and wal_replay.c (reading after a start). */
#pragma once

#include "storage/kv/wal.h"

#define WAL_FILES 2
#define WAL_MAGIC UINT32_C(0x6c617750) /* "Pwal" */
#define WAL_HEAD_BYTES 32
#define WAL_CRC_AT 4
#define WAL_CRC_FROM 8 /* what the checksum covers starts here */
#define WAL_CHANGE_BYTES 8
/* Records up to this size bypass the page cache, which takes a third of the processor time of their flush. */
#define WAL_DIRECT_BYTES_MAX ((size_t)256 << 10)

enum wal_kind { WAL_COMMIT = 1, WAL_VOID = 2 };
enum wal_change_kind { WAL_PUT = 1, WAL_DEL = 2 };

struct wal {
    int fds[WAL_FILES];
    int direct_fds[WAL_FILES];  /* the same files with O_DIRECT; -1 where the file system refuses that */
    uint64_t filled[WAL_FILES]; /* size of the file: writes below need no new blocks */
    int now;                    /* the current file */
    uint64_t at;                /* where its next record goes */
    uint64_t seq;               /* of the last record */
    uint64_t store;
    struct buf record;    /* of the current transaction, with room for its head */
    size_t deferred_n;    /* bytes at the record's start, with the head, that are of earlier transactions */
    bool deferred_done;   /* the last record had them */
    size_t changes_n;     /* of the current transaction */
    const uint8_t *later; /* where a value is written, ... */
    size_t later_to;      /* ... where it goes in the record, ... */
    size_t later_n;       /* ... and its size; 0: none */
    uint8_t direct_room[WAL_DIRECT_BYTES_MAX + WAL_BLOCK_BYTES]; /* O_DIRECT needs a copy that begins at a block */
};

struct wal_head {
    uint64_t seq;
    enum wal_kind kind;
    uint32_t payload_n;
};

/* Bytes of a record on disk. */
uint64_t wal_record_bytes(size_t payload_n);
