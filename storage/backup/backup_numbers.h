/* A set of numbers, such as accounts or indexes: first they are added, then sorted, then looked up. All zero is an
 * empty one. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"

struct backup_numbers {
    uint64_t *at;
    size_t n;
    size_t capacity;
};

void backup_numbers_fini(struct backup_numbers *s);
/* ERR_NOMEM. */
MUST_CHECK enum err backup_numbers_add(struct backup_numbers *s, uint64_t number);
/* Replaces the content of `s`. ERR_NOMEM. */
MUST_CHECK enum err backup_numbers_copy(struct backup_numbers *s, const struct backup_numbers *from);
void backup_numbers_sort(struct backup_numbers *s);
bool backup_numbers_has(const struct backup_numbers *s, uint64_t number);
