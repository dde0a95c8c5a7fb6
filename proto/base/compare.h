/* Ascending orders for qsort and bsearch. */
#pragma once

#include <stdint.h>
#include <string.h>

/* For an array of `char *`, by their bytes. */
static inline int compare_strings(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* For an array of uint64_t. */
static inline int compare_u64s(const void *a, const void *b)
{
    const uint64_t x = *(const uint64_t *)a;
    const uint64_t y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}
