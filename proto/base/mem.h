/* Process memory. The only door to malloc: tests make the Nth allocation fail through it, and nothing outside
 * proto/base calls malloc (tests/tidy checks). All functions are thread-safe. Sizes are bytes. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"

/* NULL when memory is out (or when a test says so). size 0 gives a pointer that may be freed. */
void *mem_alloc(size_t size);
void *mem_zalloc(size_t size);
/* count * size with overflow check, zeroed. */
void *mem_calloc(size_t count, size_t size);
/* As realloc: on NULL the old block stays valid. */
void *mem_realloc(void *p, size_t size);
char *mem_strdup(const char *s);
void *mem_dup(const void *p, size_t size);
void mem_free(void *p);
/* As mem_calloc, for an array that is mostly unused: only the pages that are written take memory. */
void *mem_sparse(size_t count, size_t size);
void mem_sparse_free(void *p);
/* Gives free pages between blocks back to the kernel. Other threads' allocations may wait meanwhile. */
void mem_trim(void);

/* Test hook: the nth allocation from now on fails (1 = the next one), 0 = none. Per thread. Once it has fired it is
 * off; mem_fail_fired() tells whether it has fired since it was set. */
void mem_fail_nth(uint64_t nth);
int mem_fail_fired(void);
