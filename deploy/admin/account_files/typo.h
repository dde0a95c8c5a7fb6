/* Domains that look like a slip of the finger. */
#pragma once

#include <stdbool.h>

/* Whether one letter more, less or other, or two that are swapped, make one name of the other. Digits do not count,
 * since domains are numbered on purpose, and neither do short names. */
bool import_is_typo(const char *a, const char *b);
