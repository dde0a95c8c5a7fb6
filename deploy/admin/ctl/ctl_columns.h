/* Text in aligned columns on stdout. Rows are kept until all widths are known, or until 16 MiB of them wait. */
#pragma once

#include "proto/base/buf.h"

#define CTL_COLUMNS_MAX 24

struct ctl_columns {
    struct buf rows; /* tabs between cells, and a line end behind each row */
    size_t widths[CTL_COLUMNS_MAX];
    bool right[CTL_COLUMNS_MAX];
    size_t at; /* the next cell's column */
};

void ctl_columns_init(struct ctl_columns *t);
void ctl_columns_fini(struct ctl_columns *t);
/* The text has no control characters. right: the column is aligned to the right. */
MUST_CHECK enum err ctl_columns_cell(struct ctl_columns *t, struct slice text, bool right);
MUST_CHECK enum err ctl_columns_end_row(struct ctl_columns *t);
/* Prints the rows. What follows is another table. */
void ctl_columns_print(struct ctl_columns *t);
