/* Cuts text into records and cells (RFC 4180), with any separator and with spaces around quotes. */
#pragma once

#include "deploy/admin/account_files/reader.h"
#include "proto/base/phrase.h"

#define CSV_CELLS_MAX 1024

struct csv_cell {
    struct slice text; /* in the text or in the arena */
    bool quoted;
};

struct csv_record {
    uint32_t line; /* its first */
    const struct phrase
        *problem; /* NULL: none. Otherwise only its first line was taken, and the cells before the fault are set */
    size_t n;     /* without empty cells at its end */
    size_t scanned_bytes; /* With a problem, this includes the later lines that were read but not taken. */
    struct csv_cell cells[CSV_CELLS_MAX];
};

/* Takes the next record off the lines, of which there must be one. */
MUST_CHECK enum err csv_take(struct import_lines *lines, uint8_t separator, struct arena *a, struct csv_record *out);
