#include "deploy/admin/ctl/ctl_columns.h"

#include <stdio.h>

#include "proto/base/assert.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/message/width.h"

#define WAITING_BYTES (16 * 1024 * 1024)
#define GAP 2
#define WIDTH_MAX 80 /* a longer cell pushes the rest of its own row aside, and no other */

void ctl_columns_init(struct ctl_columns *t)
{
    *t = (struct ctl_columns){.at = 0};
    buf_init(&t->rows, 2 * WAITING_BYTES);
}

void ctl_columns_fini(struct ctl_columns *t)
{
    buf_fini(&t->rows);
}

enum err ctl_columns_cell(struct ctl_columns *t, struct slice text, bool right)
{
    ASSERT(t->at < CTL_COLUMNS_MAX);
    if (t->at > 0) {
        TRY(buf_append_u8(&t->rows, '\t'));
    }
    size_t width = width_columns(text);
    if (width <= WIDTH_MAX) {
        t->widths[t->at] = size_max(t->widths[t->at], width);
    }
    t->right[t->at++] = right;
    return buf_append_slice(&t->rows, text);
}

/* Spaces are printed only in front of text, so that no line ends in them. */
static void row_print(const struct ctl_columns *t, struct slice row)
{
    size_t spaces = 0;
    for (size_t i = 0; row.n > 0; i++) {
        struct slice cell = slice_sub(row, 0, slice_find(row, '\t'));
        size_t fill = t->widths[i] - size_min(t->widths[i], width_columns(cell));
        if (t->right[i]) {
            spaces += fill;
            fill = 0;
        }
        printf("%*s%.*s", (int)spaces, "", (int)cell.n, (const char *)cell.p);
        spaces = fill + GAP;
        row = slice_sub(row, cell.n + 1, row.n);
    }
    putchar('\n');
}

static void rows_print(struct ctl_columns *t)
{
    struct slice rest = buf_slice(&t->rows);
    while (rest.n > 0) {
        row_print(t, piece_cut(&rest, '\n'));
    }
    buf_reset(&t->rows);
}

enum err ctl_columns_end_row(struct ctl_columns *t)
{
    t->at = 0;
    TRY(buf_append_u8(&t->rows, '\n'));
    if (t->rows.len >= WAITING_BYTES) {
        rows_print(t);
    }
    return OK;
}

void ctl_columns_print(struct ctl_columns *t)
{
    rows_print(t);
    memset(t->widths, 0, sizeof(t->widths));
}
