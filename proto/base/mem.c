#include "proto/base/mem.h"

#include "proto/base/minmax.h"

#include <malloc.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#define CACHED_BYTES_MAX 1024 /* of a block that glibc keeps for the thread that freed it */
#define SPARSE_HEAD_BYTES 64  /* before the array: the size of the mapping */

static _Thread_local uint64_t fail_countdown; /* 0 = off */
static _Thread_local bool fail_fired;

static bool must_fail(void)
{
    if (__builtin_expect(fail_countdown == 0, 1)) {
        return false;
    }
    fail_countdown--;
    if (fail_countdown > 0) {
        return false;
    }
    fail_fired = true;
    return true;
}

/* Sizes past PTRDIFF_MAX are refused here, because sanitizers abort on them instead of returning NULL. */
static bool refused(size_t size)
{
    return must_fail() || size > PTRDIFF_MAX;
}

void *mem_alloc(size_t size)
{
    if (refused(size)) {
        return NULL;
    }
    return malloc(size_max(size, 1));
}

void *mem_zalloc(size_t size)
{
    if (refused(size)) {
        return NULL;
    }
    if (size > CACHED_BYTES_MAX) {
        return calloc(1, size);
    }
    /* calloc passes the thread's cache by and takes a lock. The compiler would turn malloc and memset into calloc. */
    void *p = malloc(size_max(size, 1));
    if (p != NULL) {
        explicit_bzero(p, size);
    }
    return p;
}

void *mem_calloc(size_t count, size_t size)
{
    size_t total;
    if (__builtin_mul_overflow(count, size, &total)) {
        return NULL;
    }
    return mem_zalloc(total);
}

void *mem_realloc(void *p, size_t size)
{
    if (refused(size)) {
        return NULL;
    }
    return realloc(p, size_max(size, 1));
}

char *mem_strdup(const char *s)
{
    return mem_dup(s, strlen(s) + 1);
}

void *mem_dup(const void *p, size_t size)
{
    void *copy = mem_alloc(size);
    if (copy != NULL && size > 0) {
        memcpy(copy, p, size);
    }
    return copy;
}

void mem_free(void *p)
{
    free(p);
}

void *mem_sparse(size_t count, size_t size)
{
    size_t total;
    if (__builtin_mul_overflow(count, size, &total) || refused(total)) {
        return NULL;
    }
    total += SPARSE_HEAD_BYTES;
    size_t *head = mmap(NULL, total, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (head == MAP_FAILED) {
        return NULL;
    }
    (void)madvise(head, total, MADV_NOHUGEPAGE); /* a kernel without huge pages refuses */
    *head = total;
    return (char *)head + SPARSE_HEAD_BYTES;
}

void mem_sparse_free(void *p)
{
    if (p != NULL) {
        size_t *head = (size_t *)(void *)((char *)p - SPARSE_HEAD_BYTES);
        (void)munmap(head, *head); /* cannot fail for a whole mapping */
    }
}

static void trim_heap(void)
{
    (void)malloc_trim(0);
}

/* If another allocator replaces glibc's, the first malloc_trim initialises glibc's heap, which is not thread-safe. */
void mem_trim(void)
{
    static pthread_once_t first = PTHREAD_ONCE_INIT;
    (void)pthread_once(&first, trim_heap);
    trim_heap();
}

void mem_fail_nth(uint64_t nth)
{
    fail_countdown = nth;
    fail_fired = false;
}

int mem_fail_fired(void)
{
    return fail_fired;
}
