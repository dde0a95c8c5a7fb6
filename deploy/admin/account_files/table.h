/* The state of reading one CSV or TSV file. The table*.c files share it. Where they return ERR_INVAL, they have added
 * a message to the set. */
#pragma once

#include "deploy/admin/account_files/csv.h"
#include "proto/base/minmax.h"

struct table {
    bool staff;
    bool address_suffices;
    uint8_t separator;
    size_t n_columns;
    struct import_column columns[CSV_CELLS_MAX];
    bool unnamed[CSV_CELLS_MAX]; /* and no note has said so yet */
    bool skipped[CSV_CELLS_MAX]; /* The column is ignored although its name may be known. */
    size_t n_lines_skipped;      /* Number of the options' skip_lines that have been passed. */
    struct import_lines lines;
    struct csv_record record;
    size_t n_comments;
    size_t scan_bytes_left; /* for the title and the rows */
};

/* Takes the next record off the lines, into the scratch arena, and subtracts what was read from t->scan_bytes_left. */
MUST_CHECK static inline enum err table_record_take(struct import_set *s, struct table *t, struct import_lines *lines,
                                                    struct csv_record *out)
{
    TRY(csv_take(lines, t->separator, &s->scratch, out));
    t->scan_bytes_left -= size_min(t->scan_bytes_left, out->scanned_bytes);
    return OK;
}

/* --- table_header.c --- */

/* Sets the separator and the columns, from the header or from the options, and leaves t->lines at the first row. */
MUST_CHECK enum err table_header_read(struct import_set *s, struct slice text, struct table *t);
struct import_column table_column_find(const struct table *t, struct slice name);
/* Whether the record looks like a row: it has an address in a column for addresses. */
bool table_record_has_address(const struct table *t, const struct csv_record *r);

/* --- table_skip.c --- */

/* Marks the columns that the options skip. The header must be in t->record. */
MUST_CHECK enum err table_columns_skip(struct import_set *s, struct table *t);
/* Finds out whether the options skip t->record, and notes that. Records must come in the order of the file. */
MUST_CHECK enum err table_record_skip(struct import_set *s, struct table *t, uint32_t last_line, bool *out_skipped);
/* Refuses the file if a line before this one was to be skipped, and began no row. */
MUST_CHECK enum err table_skip_lines_check(struct import_set *s, const struct table *t, uint32_t next_row_line);
