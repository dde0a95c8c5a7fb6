/* LIST patterns (RFC 3501, 6.3.8): "*" matches anything, "%" anything but the separator '/'. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/slice.h"

#define IMAP_PATTERN_BYTES_MAX 8192 /* It exceeds the longest name of a folder with its namespace. */

/* Whether the whole name matches. A first component INBOX is compared without case. A pattern longer than
 * IMAP_PATTERN_BYTES_MAX matches nothing.
 *
 * It takes steps from *io_left, about name + pattern of them, but many more for patterns that are made to be slow; with
 * none left it gives up and says false. It yields (fiber.h). */
bool imap_match(struct slice pattern, struct slice name, uint64_t *io_left);
