/* Reads the rows of CSV and TSV. */
#include "deploy/admin/account_files/table.h"

#include "proto/base/scope.h"

/* After a record with a wrong quote, reading resumes at its second line. So text can be read repeatedly, and this
 * limits how often on average. */
#define SCANS_MAX 8
#define SCAN_BYTES_MIN ((size_t)1024 * 1024)

/* The console's export keeps a spreadsheet from reading the names 007 and 1e5 as numbers. */
static bool is_guarded_number(struct slice text)
{
    size_t n = 1;
    while (n < text.n && ((text.p[n] >= '0' && text.p[n] <= '9') || (n > 1 && ascii_lower(text.p[n]) == 'e'))) {
        n++;
    }
    return text.n > 1 && text.p[0] == '\'' && n == text.n;
}

static struct slice cell_value(enum import_field field, struct slice text)
{
    text = import_trim(text);
    if (slice_eq_str(text, "NULL") || slice_eq_str(text, "\\N")) { /* as databases print no value */
        return slice_str("");
    }
    if (field == FIELD_OF(PROPERTY_NAME) && is_guarded_number(text)) {
        return slice_sub(text, 1, text.n);
    }
    if (text.n > 1 && text.p[0] == '\'' && strchr(IMPORT_GUARDED, text.p[1]) != NULL) {
        return slice_sub(text, 1, text.n);
    }
    return text;
}

/* Spaces around a clear password are padding if other cells of the row have some, and else a question to the user. */
static void password_fill(const struct csv_cell *cell, bool padded, struct slice *io_value, struct import_row *row)
{
    if (io_value->n == 0) {
        return;
    }
    row->exact = cell->quoted;
    *io_value = cell->text;
    if (padded) {
        *io_value = import_trim(cell->text);
    }
}

static void row_fill(const struct table *t, struct import_row *row)
{
    const struct csv_cell *cells = t->record.cells;
    size_t n = size_min(t->record.n, t->n_columns);
    bool padded[2] = {false, false}; /* without quotes, and within them */
    for (size_t i = 0; i < n; i++) {
        row->cells[t->columns[i].field] = cell_value(t->columns[i].field, cells[i].text);
        row->quota_unit |= t->columns[i].unit;
        padded[cells[i].quoted] |=
            !import_is_password(t->columns[i].field) && import_trim(cells[i].text).n != cells[i].text.n;
    }
    for (size_t i = 0; i < n; i++) {
        if (import_is_password(t->columns[i].field)) {
            password_fill(&cells[i], padded[cells[i].quoted], &row->cells[t->columns[i].field], row);
        }
    }
}

/* Puts all of a staff list's columns of aliases into one cell. */
static enum err alias_cells_join(struct import_set *s, const struct table *t, struct import_row *io)
{
    SCOPED_BUF(joined, IMPORT_FILE_BYTES_MAX);
    for (size_t i = 0; i < t->record.n; i++) {
        if (t->columns[i].field == FIELD_ALIASES) {
            TRY(buf_append_slice(&joined, cell_value(FIELD_ALIASES, t->record.cells[i].text)));
            TRY(buf_append_u8(&joined, '\t'));
        }
    }
    const char *cell = arena_slice_str(&s->scratch, buf_slice(&joined));
    TRY_ALLOC(cell);
    io->cells[FIELD_ALIASES] = import_trim(slice_str(cell));
    return OK;
}

/* The header again, as in files that were joined. */
static bool header_repeats(const struct table *t)
{
    size_t known = 0; /* One column that is read rules out nearly all rows, and saves looking up their other cells. */
    while (known < t->record.n && t->columns[known].field == FIELD_IGNORED) {
        known++;
    }
    if (known == t->record.n || table_column_find(t, t->record.cells[known].text).field != t->columns[known].field) {
        return false;
    }
    for (size_t i = 0; i < t->record.n; i++) {
        struct import_column column = table_column_find(t, t->record.cells[i].text);
        bool surplus = (column.field == FIELD_ID || column.field == FIELD_OF(PROPERTY_NAME)) &&
                       t->columns[i].field == FIELD_IGNORED;
        if (!surplus && !t->skipped[i] && (column.field != t->columns[i].field || column.unit != t->columns[i].unit)) {
            return false;
        }
    }
    return t->record.n == t->n_columns;
}

/* Two stray quotes make one cell of all rows between them, and give the first row the last one's later cells. In a
 * column that is ignored, no other check would see that. */
static enum err swallowed_rows_check(struct import_set *s, struct table *t)
{
    struct csv_record inner;
    for (size_t i = 0; i < t->record.n && i < t->n_columns; i++) {
        struct slice text = t->record.cells[i].text;
        struct import_lines lines = {.rest = slice_sub(text, slice_find(text, '\n'), text.n)};
        const enum import_field field = t->columns[i].field;
        bool any_text = field == FIELD_IGNORED || field == FIELD_OF(PROPERTY_NAME) ||
                        (field >= FIELD_ID && field < FIELD_PROPERTIES);
        while (any_text && t->record.problem == NULL && lines.rest.n > 0 && t->scan_bytes_left > 0) {
            TRY(table_record_take(s, t, &lines, &inner));
            if (table_record_has_address(t, &inner)) {
                t->record.problem =
                    PHRASE("import.late_quote",
                           "a quote is closed only in a later row; inside quotes, write a quote character twice");
            }
        }
    }
    return OK;
}

/* Whether it ends early, and with a value whose beginning would pass for a whole one. */
static bool record_is_short(const struct table *t)
{
    if (t->record.n == 0 || t->record.n >= t->n_columns) {
        return false;
    }
    const enum import_field last = t->columns[t->record.n - 1].field;
    if (last >= FIELD_PROPERTIES) {
        return import_field_type(last) != VALUE_BOOL && import_field_type(last) != VALUE_TEXTS;
    }
    return last >= FIELD_ADDRESS && last <= FIELD_CLEAR;
}

static enum err name_unguard(struct import_set *s, struct slice *io)
{
    if (slice_find(*io, '\'') == io->n) {
        return OK;
    }
    char *name = arena_slice_str(&s->scratch, *io);
    size_t n = 0;
    TRY_ALLOC(name);
    for (size_t i = 0; i < io->n; i++) {
        if (i == 0 || name[i] != '\'' || !import_needs_inner_guard((char)io->p[i - 1], name + i + 1)) {
            name[n++] = name[i];
        }
    }
    *io = slice_make(name, n);
    return OK;
}

static enum err record_add(struct import_set *s, struct table *t)
{
    struct import_row row = {.line = t->record.line};
    row_fill(t, &row);
    TRY(swallowed_rows_check(s, t));
    const struct phrase *problem = t->record.problem;
    if (problem == NULL && t->record.n > t->n_columns) {
        problem =
            PHRASE("import.cells", "there are more cells than columns: a value that holds the separator needs quotes");
    }
    if (problem == NULL && row.line == s->unended_line && record_is_short(t)) {
        problem =
            PHRASE("import.cut", "the last row has too few cells and no line ending, so the file may be truncated");
    }
    if (problem != NULL) {
        TRY(import_go_on(import_bad(s, row.line, "%p", NESTED(problem))));
        return import_row_reject(s, &row);
    }
    if (t->record.n == 0 || header_repeats(t)) {
        return OK;
    }
    for (size_t i = 0; i < t->record.n; i++) {
        if (t->unnamed[i] && import_trim(t->record.cells[i].text).n > 0) {
            t->unnamed[i] = false;
            TRY(import_note(s, row.line, CODED("import.unnamed column", "column %zu has no name, and is ignored"),
                            i + 1));
        }
    }
    TRY(name_unguard(s, &row.cells[FIELD_OF(PROPERTY_NAME)]));
    if (t->staff) {
        TRY(alias_cells_join(s, t, &row));
        return import_staff_row_add(s, &row);
    }
    return import_row_add(s, &row);
}

static enum err rows_read(struct import_set *s, struct table *t)
{
    struct slice line;
    while (t->lines.rest.n > 0) {
        arena_reset(&s->scratch);
        if (t->lines.rest.p[0] == '#' && !import_is_password(t->columns[0].field)) {
            t->n_comments += import_line_take(&t->lines, &line);
            continue;
        }
        TRY(table_record_take(s, t, &t->lines, &t->record));
        bool skipped = false;
        TRY(table_record_skip(s, t, t->lines.number, &skipped));
        if (!skipped) {
            TRY(import_go_on(record_add(s, t)));
        }
        if (t->scan_bytes_left == 0) {
            return import_bad(
                s, 0, CODED("import.quotes", "too many quotes are not closed, so the rows cannot be told apart"));
        }
        if (import_has_too_many_problems(s)) {
            return ERR_INVAL;
        }
    }
    TRY(table_skip_lines_check(s, t, UINT32_MAX));
    TRY(import_staff_finish(s));
    if (t->n_comments > 0) {
        return import_note(s, 0, CODED("import.comment_rows rows", "rows that begin with # are left out: %zu"),
                           t->n_comments);
    }
    return OK;
}

enum err import_table_read(struct import_set *s, struct slice text)
{
    struct table t = {.staff = s->options.staff, .scan_bytes_left = SCANS_MAX * text.n + SCAN_BYTES_MIN};
    TRY(table_header_read(s, text, &t));
    s->options.format = t.separator == '\t' ? IMPORT_TSV : IMPORT_CSV;
    return rows_read(s, &t);
}
