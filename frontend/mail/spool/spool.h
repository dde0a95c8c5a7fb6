/* Bytes that wait in a frontend: in memory up to SPOOL_MEMORY_BYTES, else in a file without a name. Nothing is flushed,
 * since nothing that waits here has been acknowledged. */
#pragma once

#include "proto/base/buf.h"

#define SPOOL_MEMORY_BYTES (128 * 1024)

/* Where the spools of a process have their files. Thread-safe. */
struct spool_place {
    const char *folder;        /* NULL: the files lie in memory */
    uint64_t bytes_max;        /* of all files */
    uint64_t bytes;            /* atomic */
    struct spool_place *whole; /* The larger spool that this one is part of, or NULL. Its limit also applies. */
};

/* Whether files can be made in the folder. ERR_IO with the reason in why. */
MUST_CHECK enum err spool_folder_check(const char *folder, struct buf *why);

/* More than half of the room is in use. */
bool spool_place_low(const struct spool_place *place);

struct spool {
    struct spool_place *place;
    int fd;              /* -1: none yet */
    uint64_t file_bytes; /* the first ones */
    struct buf memory;   /* the rest */
};

void spool_init(struct spool *s, struct spool_place *place);
void spool_fini(struct spool *s);
/* ERR_FULL: the place or its disk has no room, or the limit of open files is reached. ERR_IO, ERR_NOMEM. */
MUST_CHECK enum err spool_write(struct spool *s, struct slice bytes);
uint64_t spool_bytes(const struct spool *s);
/* Some bytes from the offset on, and none at the end. They lie in the spool, or in `scratch`, whose limit says how many
 * are read. ERR_IO, ERR_NOMEM. */
MUST_CHECK enum err spool_read(const struct spool *s, uint64_t offset, struct buf *scratch, struct slice *out);
