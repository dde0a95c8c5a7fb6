#include "storage/kv/written_pages.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>

#define PAGES_MAX ((size_t)1 << 19)
/* A batch takes about 10 ms on a disk with 125 MB/s and 3,000 requests per second. */
#define BATCH_BYTES_MAX ((size_t)1 << 20)
#define BATCH_REQUESTS_MAX 32

void written_pages_init(struct written_pages *w)
{
    buf_init(&w->numbers, PAGES_MAX * sizeof(uint64_t));
}

void written_pages_fini(struct written_pages *w)
{
    buf_fini(&w->numbers);
}

void written_pages_add(struct written_pages *w, const struct lmdb_write_txn *txn)
{
    for (uint64_t i = 1; i <= txn->dirty[0].number; i++) {
        if (buf_append(&w->numbers, &txn->dirty[i].number, sizeof(uint64_t)) != OK) {
            return;
        }
    }
}

/* Returns how many of the sorted pages form the next batch. Adjacent pages are one request. */
static size_t batch_pages(const uint64_t *pages, size_t n, uint32_t page_bytes)
{
    size_t requests = 1;
    size_t i = 1;
    for (; i < n && i < BATCH_BYTES_MAX / page_bytes; i++) {
        requests += pages[i] > pages[i - 1] + 1;
        if (requests > BATCH_REQUESTS_MAX) {
            break;
        }
    }
    return i;
}

void written_pages_write(struct written_pages *w, int fd, uint32_t page_bytes)
{
    uint64_t *pages = (uint64_t *)(uintptr_t)buf_slice(&w->numbers).p;
    const size_t n = w->numbers.len / sizeof(*pages);
    if (n == 0) {
        return;
    }
    qsort(pages, n, sizeof(*pages), page_number_order);
    for (size_t first = 0, end; first < n; first = end) {
        end = first + batch_pages(&pages[first], n - first, page_bytes);
        const uint64_t bytes = (pages[end - 1] + 1 - pages[first]) * page_bytes;
        if (sync_file_range(fd, (off_t)(pages[first] * page_bytes), (off_t)bytes,
                            SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER) != 0 &&
            errno != EINTR) {
            break; /* Some file systems do not support the call. */
        }
    }
    buf_reset(&w->numbers);
}
