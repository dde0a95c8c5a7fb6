#include "storage/backup/backup_rows.h"

#include "replication/offline/load.h"

enum err backup_rows_sound(struct slice rows, enum err (*take)(void *ctx, struct slice rows), void *ctx,
                           uint64_t *io_broken)
{
    struct slice rest = rows;
    while (rest.n > 0) {
        struct load_row row;
        TRY(load_row_take(&rest, &row));
        if (!load_row_is_sound(&row)) {
            ++*io_broken;
            TRY(take(ctx, slice_sub(rows, 0, rows.n - rest.n - row.bytes.n)));
            rows = rest;
        }
    }
    return take(ctx, rows);
}
