#include "storage/backup/backup_numbers.h"

#include <stdlib.h>

#include "proto/base/mem.h"

void backup_numbers_fini(struct backup_numbers *s)
{
    mem_free(s->at);
    *s = (struct backup_numbers){.at = NULL};
}

enum err backup_numbers_add(struct backup_numbers *s, uint64_t number)
{
    if (s->n == s->capacity) {
        size_t capacity = 2 * s->capacity + 64;
        uint64_t *bigger = mem_realloc(s->at, capacity * sizeof(*bigger));
        TRY_ALLOC(bigger);
        s->at = bigger;
        s->capacity = capacity;
    }
    s->at[s->n++] = number;
    return OK;
}

static int number_compare(const void *a, const void *b)
{
    const uint64_t *x = a;
    const uint64_t *y = b;
    return (*x > *y) - (*x < *y);
}

void backup_numbers_sort(struct backup_numbers *s)
{
    if (s->n > 0) {
        qsort(s->at, s->n, sizeof(*s->at), number_compare);
    }
}

bool backup_numbers_has(const struct backup_numbers *s, uint64_t number)
{
    return s->n > 0 && bsearch(&number, s->at, s->n, sizeof(*s->at), number_compare) != NULL;
}

enum err backup_numbers_copy(struct backup_numbers *s, const struct backup_numbers *from)
{
    s->n = 0;
    for (size_t i = 0; i < from->n; i++) {
        TRY(backup_numbers_add(s, from->at[i]));
    }
    return OK;
}
