#include "proto/base/heap_end.h"

#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

/* glibc keeps the end of a heap until it is twice as large as the largest block that the process has freed. After a
 * password hash, that is 38 MiB for each thread. The blocks together are larger than that. */
#define BLOCK_BYTES ((size_t)8 * 1024 * 1024)
#define BLOCK_COUNT 6

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define USES_GLIBC_HEAP 0
#else
#define USES_GLIBC_HEAP 1
#endif

static void block_discard_pages(char *block, size_t page_bytes)
{
    const size_t skip = page_bytes - (uintptr_t)block % page_bytes;
    (void)madvise(block + skip, BLOCK_BYTES - page_bytes, MADV_DONTNEED); /* A failure only leaves the pages in use. */
}

/* Shrinks the block to one page before freeing it. Freeing a large block would make glibc keep more free memory. */
static void block_free(char *block, size_t page_bytes)
{
    char *reduced = realloc(block, page_bytes);
    free(reduced != NULL ? reduced : block);
}

/* glibc cannot trim a thread's heap on request, so this function allocates the free memory and discards its pages. */
void heap_end_release(void)
{
    const size_t page_bytes = (size_t)sysconf(_SC_PAGESIZE);
    char *blocks[BLOCK_COUNT];
    size_t count = 0;
    while (USES_GLIBC_HEAP && count < BLOCK_COUNT && (blocks[count] = malloc(BLOCK_BYTES)) != NULL) {
        block_discard_pages(blocks[count++], page_bytes);
    }
    while (count > 0) {
        block_free(blocks[--count], page_bytes);
    }
}
