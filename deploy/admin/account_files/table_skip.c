/* The rows and columns that the caller skips. A line or a column that does not exist refuses the whole file, because
 * otherwise the import would add what was to be left out. */
#include "deploy/admin/account_files/table.h"

enum err table_skip_lines_check(struct import_set *s, const struct table *t, uint32_t next_row_line)
{
    if (t->n_lines_skipped < s->options.n_skip_lines && s->options.skip_lines[t->n_lines_skipped] < next_row_line) {
        return import_bad(s, s->options.skip_lines[t->n_lines_skipped],
                          CODED("import.no_row", "no row begins in this line, so it cannot be skipped"));
    }
    return OK;
}

enum err table_record_skip(struct import_set *s, struct table *t, uint32_t last_line, bool *out_skipped)
{
    const uint32_t line = t->record.line;
    const size_t before = t->n_lines_skipped;
    TRY(table_skip_lines_check(s, t, line));
    while (t->n_lines_skipped < s->options.n_skip_lines && s->options.skip_lines[t->n_lines_skipped] == line) {
        t->n_lines_skipped++;
    }
    *out_skipped = t->n_lines_skipped > before;
    if (!*out_skipped) {
        return OK;
    }
    if (last_line > line) {
        return import_note(s, line, CODED("import.skipped_lines line", "the row is skipped, and ends in line %u"),
                           last_line);
    }
    return import_note(s, line, CODED("import.skipped", "the row is skipped"));
}

/* The header is in t->record. wanted: a name, or a number from 1. */
static enum err column_skip(struct import_set *s, struct table *t, struct slice wanted)
{
    uint64_t number = 0;
    const bool by_number = slice_u64(wanted, &number) == OK;
    bool found = false;
    for (size_t i = 0; i < t->n_columns; i++) {
        if (by_number ? number == i + 1 : slice_ieq(import_trim(t->record.cells[i].text), wanted)) {
            t->skipped[i] = found = true;
        }
    }
    if (!found) {
        return import_bad(s, 0, CODED("import.no_column name", "there is no column %s, so it cannot be skipped"),
                          import_shown(s, wanted));
    }
    return OK;
}

enum err table_columns_skip(struct import_set *s, struct table *t)
{
    if (s->options.n_skip_columns > CSV_CELLS_MAX) {
        return import_bad(s, 0, CODED("import.many_skipped most", "at most %d columns can be skipped"), CSV_CELLS_MAX);
    }
    for (size_t i = 0; i < s->options.n_skip_columns; i++) {
        TRY(column_skip(s, t, import_trim(slice_str(s->options.skip_columns[i]))));
    }
    return OK;
}
