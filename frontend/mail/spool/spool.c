#include "frontend/mail/spool/spool.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "frontend/net/client_files.h"
#include "proto/base/explain.h"
#include "proto/base/log.h"
#include "proto/base/minmax.h"
#include "proto/base/outage.h"

/* Not every file system has O_TMPFILE. */
static int file_open(const char *folder)
{
    char path[PATH_MAX];
    if (folder == NULL) {
        return memfd_create("spool", MFD_CLOEXEC);
    }
    int fd = open(folder, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    if (fd >= 0 || errno != EOPNOTSUPP) {
        return fd;
    }
    (void)snprintf(path, sizeof(path), "%s/pillarbox-XXXXXX", folder);
    fd = mkostemp(path, O_CLOEXEC);
    if (fd >= 0) {
        (void)unlink(path);
    }
    return fd;
}

enum err spool_folder_check(const char *folder, struct buf *why)
{
    int fd = file_open(folder);
    if (fd < 0) {
        return EXPLAIN(why, ERR_HERE(ERR_IO), "%s: %s", folder, strerror(errno));
    }
    close(fd);
    return OK;
}

bool spool_place_low(const struct spool_place *place)
{
    return __atomic_load_n(&place->bytes, __ATOMIC_RELAXED) > place->bytes_max / 2;
}

static void place_release(struct spool_place *place, uint64_t bytes)
{
    for (; place != NULL; place = place->whole) {
        (void)__atomic_sub_fetch(&place->bytes, bytes, __ATOMIC_RELAXED);
    }
}

/* Returns whether the bytes fit. They are charged in either case. */
static bool place_charge(struct spool_place *place, uint64_t bytes)
{
    bool fits = true;
    for (; place != NULL; place = place->whole) {
        fits = __atomic_add_fetch(&place->bytes, bytes, __ATOMIC_RELAXED) <= place->bytes_max && fits;
    }
    return fits;
}

void spool_init(struct spool *s, struct spool_place *place)
{
    *s = (struct spool){.place = place, .fd = -1};
    buf_init(&s->memory, SPOOL_MEMORY_BYTES);
}

void spool_fini(struct spool *s)
{
    if (s->fd >= 0) {
        close(s->fd);
        client_files_release();
        place_release(s->place, s->file_bytes);
    }
    buf_fini(&s->memory);
    spool_init(s, s->place);
}

static enum err failure_log(const struct spool *s, int number)
{
    log_warn("spool.failed", "a message cannot be written to the spool folder",
             LOG_SLICE("path", slice_str(s->place->folder)), LOG_STR("why", strerror(number)));
    if (number == ENOSPC || number == EDQUOT || number == EFBIG || number == EMFILE || number == ENFILE) {
        return ERR_FULL;
    }
    return ERR_HERE(ERR_IO);
}

static enum err file_begin(struct spool *s)
{
    if (!client_files_take(CLIENT_FILE_SPOOL)) {
        outage_note(OUTAGE_FILES);
        return failure_log(s, EMFILE);
    }
    s->fd = file_open(s->place->folder);
    if (s->fd < 0) {
        const int number = errno;
        client_files_release();
        outage_note(OUTAGE_SPOOL);
        return failure_log(s, number);
    }
    return OK;
}

static enum err file_append(struct spool *s, struct slice bytes)
{
    for (size_t done = 0; done < bytes.n;) {
        ssize_t n = pwrite(s->fd, bytes.p + done, bytes.n - done, (off_t)(s->file_bytes + done));
        if (n < 0) {
            return failure_log(s, errno);
        }
        done += (size_t)n;
    }
    return OK;
}

static enum err memory_to_file(struct spool *s)
{
    if (s->fd < 0) {
        TRY(file_begin(s));
    }
    enum err e = ERR_FULL;
    enum outage_cause cause = OUTAGE_SPOOL_SIZE;
    if (place_charge(s->place, s->memory.len)) {
        cause = OUTAGE_SPOOL;
        e = file_append(s, buf_slice(&s->memory));
    }
    if (e != OK) {
        outage_note(cause);
        place_release(s->place, s->memory.len);
        return e;
    }
    s->file_bytes += s->memory.len;
    buf_reset(&s->memory);
    return OK;
}

enum err spool_write(struct spool *s, struct slice bytes)
{
    while (bytes.n > 0) {
        if (s->memory.len == SPOOL_MEMORY_BYTES) {
            TRY(memory_to_file(s));
        }
        size_t n = size_min(bytes.n, SPOOL_MEMORY_BYTES - s->memory.len);
        TRY(buf_append(&s->memory, bytes.p, n));
        bytes = slice_sub(bytes, n, bytes.n);
    }
    return OK;
}

uint64_t spool_bytes(const struct spool *s)
{
    return s->file_bytes + s->memory.len;
}

enum err spool_read(const struct spool *s, uint64_t offset, struct buf *scratch, struct slice *out)
{
    uint8_t *p;
    if (offset >= s->file_bytes) {
        size_t from = (size_t)(offset - s->file_bytes);
        *out = slice_sub(buf_slice(&s->memory), from, from + scratch->limit_bytes);
        return OK;
    }
    size_t wanted = (size_t)u64_min(scratch->limit_bytes, s->file_bytes - offset);
    buf_reset(scratch);
    TRY(buf_reserve(scratch, wanted, &p));
    ssize_t n = pread(s->fd, p, wanted, (off_t)offset);
    if (n <= 0) {
        return ERR_HERE(ERR_IO);
    }
    buf_commit(scratch, (size_t)n);
    *out = buf_slice(scratch);
    return OK;
}
