/* CSV and TSV. The header is the first record that names an address and one more field, with any separator. If a
 * staff list has no such record, the address alone will do. */
#include "deploy/admin/account_files/csv.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define TITLE_LINES_MAX 1000
#define HEADER_BYTES_MAX ((size_t)64 * 1024)
/* The search for the header ends when it has read this much. Looking a cell up counts as HEADER_CELL_COST_BYTES. */
#define HEADER_SEARCH_BYTES_MAX (16 * HEADER_BYTES_MAX)
#define HEADER_CELL_COST_BYTES 128
/* After a record with a wrong quote, reading resumes at its second line. So text can be read repeatedly, and this
 * limits how often on average. */
#define SCANS_MAX 8
#define SEPARATORS ",;\t|"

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

static enum err record_take(struct import_set *s, struct table *t, struct import_lines *lines, struct csv_record *out)
{
    TRY(csv_take(lines, t->separator, &s->scratch, out));
    t->scan_bytes_left -= size_min(t->scan_bytes_left, out->scanned_bytes);
    return OK;
}

/* --- what the caller skips --- */

/* A mistyped line or column refuses the file, because otherwise the import would add what was to be left out. */
static enum err skip_lines_check(struct import_set *s, const struct table *t, uint32_t next_row_line)
{
    if (t->n_lines_skipped < s->options.n_skip_lines && s->options.skip_lines[t->n_lines_skipped] < next_row_line) {
        return import_bad(s, s->options.skip_lines[t->n_lines_skipped],
                          "no row begins in this line, so it cannot be skipped");
    }
    return OK;
}

/* Finds out whether t->record is to be skipped, and notes that. */
static enum err record_skip(struct import_set *s, struct table *t, uint32_t last_line, bool *out_skipped)
{
    const uint32_t line = t->record.line;
    const size_t before = t->n_lines_skipped;
    TRY(skip_lines_check(s, t, line));
    while (t->n_lines_skipped < s->options.n_skip_lines && s->options.skip_lines[t->n_lines_skipped] == line) {
        t->n_lines_skipped++;
    }
    *out_skipped = t->n_lines_skipped > before;
    if (!*out_skipped) {
        return OK;
    }
    if (last_line > line) {
        return import_note(s, line, "the row is skipped, and ends in line %u", last_line);
    }
    return import_note(s, line, "the row is skipped");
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
        return import_bad(s, 0, "there is no column %s, so it cannot be skipped", import_shown(s, wanted));
    }
    return OK;
}

static enum err columns_skip(struct import_set *s, struct table *t)
{
    if (s->options.n_skip_columns > CSV_CELLS_MAX) {
        return import_bad(s, 0, "at most %d columns can be skipped", CSV_CELLS_MAX);
    }
    for (size_t i = 0; i < s->options.n_skip_columns; i++) {
        TRY(column_skip(s, t, import_trim(slice_str(s->options.skip_columns[i]))));
    }
    return OK;
}

/* --- the header --- */

static struct import_column column_find(const struct table *t, struct slice name)
{
    const enum import_field field = t->staff ? import_staff_field(name) : FIELD_IGNORED;
    return field != FIELD_IGNORED ? (struct import_column){.field = field} : import_column_find(name);
}

/* "mail" and "source" may be aliases. "E-mail;;" is several cells, read with the wrong separator. */
static bool may_stand_alone(struct slice name)
{
    return !slice_iamong(name, "mail source ") && import_find_any(name, SEPARATORS) >= name.n;
}

static bool record_is_header(const struct table *t)
{
    const struct csv_record *r = &t->record;
    uint64_t fields = 0;
    if (r->problem != NULL) {
        return false;
    }
    for (size_t i = 0; i < r->n; i++) {
        if (mail_address_has_at(r->cells[i].text)) { /* "root: a@example.com, user, mail" */
            return false;
        }
        if (!t->address_suffices || may_stand_alone(r->cells[i].text)) {
            fields |= UINT64_C(1) << column_find(t, r->cells[i].text).field;
        }
    }
    fields &= ~(UINT64_C(1) << FIELD_IGNORED);
    unsigned addresses = 1U << FIELD_ADDRESS | 1U << FIELD_PRINCIPAL | 1U << FIELD_PROXIES;
    if (t->address_suffices) {
        return (fields & addresses) != 0;
    }
    addresses |= 1U << FIELD_USER | 1U << FIELD_ALIASES;
    return (fields & addresses) != 0 && __builtin_popcountll(fields) >= 2;
}

/* The separator that a line such as sep=; names for Excel. 0: it is no such line. */
static char separator_named(struct slice line)
{
    line = slice_sub(line, slice_istarts_with(line, "\""), line.n);
    if (!slice_istarts_with(line, "sep=") || line.n == 4 || line.p[4] >= 0x80) {
        return 0;
    }
    return (char)line.p[4];
}

/* A comment may list the same words as a header. A column of row numbers, "#", is none. */
static bool is_remark(struct slice line)
{
    return import_is_comment(line) && import_find_any(slice_sub(line, 1, 2), SEPARATORS) != 0;
}

/* Tries the record at these lines with t->separator. ERR_NOTFOUND: it is no header. */
static enum err header_try(struct import_set *s, struct import_lines at, struct table *t, size_t *io_cost_bytes)
{
    struct import_lines window = {slice_sub(at.rest, 0, HEADER_BYTES_MAX), at.number};
    arena_reset(&s->scratch);
    TRY(csv_take(&window, t->separator, &s->scratch, &t->record));
    const size_t taken = size_min(at.rest.n, HEADER_BYTES_MAX) - window.rest.n;
    *io_cost_bytes += t->record.scanned_bytes + t->record.n * HEADER_CELL_COST_BYTES;
    if (taken == HEADER_BYTES_MAX || !record_is_header(t)) {
        return ERR_NOTFOUND;
    }
    t->lines = (struct import_lines){slice_sub(at.rest, taken, at.rest.n), window.number};
    return OK;
}

/* Leaves the header in t->record, and the lines behind it in t->lines. ERR_NOTFOUND. */
static enum err header_search(struct import_set *s, struct slice text, struct table *t)
{
    struct import_lines at = {.rest = text};
    struct slice line;
    size_t cost_bytes = 0;
    char separators[sizeof(SEPARATORS) + 1] = SEPARATORS;
    separators[strlen(SEPARATORS)] = separator_named(slice_sub(text, 0, slice_find(text, '\n')));
    for (struct import_lines next = at;
         at.number < TITLE_LINES_MAX && cost_bytes < HEADER_SEARCH_BYTES_MAX && import_line_take(&next, &line);
         at = next) {
        for (const char *separator = separators; *separator != '\0' && !is_remark(line); separator++) {
            t->separator = (uint8_t)*separator;
            const enum err e = header_try(s, at, t, &cost_bytes);
            if (e != ERR_NOTFOUND) {
                return e;
            }
        }
    }
    return ERR_NOTFOUND;
}

static enum err header_find(struct import_set *s, struct slice text, struct table *t)
{
    const enum err e = header_search(s, text, t);
    if (e != ERR_NOTFOUND || !t->staff) {
        return e;
    }
    t->address_suffices = true;
    return header_search(s, text, t);
}

enum err import_table_staff_refuse(struct import_set *s, struct slice text)
{
    struct table t = {.staff = true};
    if (header_find(s, text, &t) != OK) {
        return OK;
    }
    return import_bad(s, 0,
                      "no column has passwords or targets: --invite makes users of a staff list, who choose their "
                      "own; otherwise write a header such as address,password,quota");
}

bool import_table_has_header(struct import_set *s, struct slice text)
{
    struct table t = {.staff = s->options.staff};
    return header_find(s, text, &t) == OK;
}

/* Tables that were joined have an id each, and none is known to be the user's. */
static void several_ids_ignore(struct table *t)
{
    size_t n = 0;
    for (size_t i = 0; i < t->n_columns; i++) {
        n += t->columns[i].field == FIELD_ID;
    }
    for (size_t i = 0; i < t->n_columns && n > 1; i++) {
        if (t->columns[i].field == FIELD_ID) {
            t->columns[i].field = FIELD_IGNORED;
        }
    }
}

/* Of several columns with a name the first counts, but "Name" yields to "Display name". */
static void several_names_ignore(struct table *t)
{
    size_t kept = SIZE_MAX;
    for (size_t i = 0; i < t->n_columns; i++) {
        if (t->columns[i].field != FIELD_OF(PROPERTY_NAME)) {
            continue;
        }
        t->columns[i].field = FIELD_IGNORED;
        if (kept == SIZE_MAX || (slice_ieq_str(import_trim(t->record.cells[kept].text), "name") &&
                                 !slice_ieq_str(import_trim(t->record.cells[i].text), "name"))) {
            kept = i;
        }
    }
    if (kept != SIZE_MAX) {
        t->columns[kept].field = FIELD_OF(PROPERTY_NAME);
    }
}

static bool names_the_user(enum import_field field)
{
    return field == FIELD_ADDRESS || field == FIELD_USER || field == FIELD_PRINCIPAL || field == FIELD_PROXIES;
}

/* Counts the cells with an "@" in each column of the rows. */
static enum err addresses_count(const struct table *t, uint32_t io_counts[CSV_CELLS_MAX])
{
    SCOPED_ARENA(arena, 4 * IMPORT_FILE_BYTES_MAX);
    struct import_lines lines = t->lines;
    struct csv_record row;
    size_t bytes_left = t->scan_bytes_left;
    while (lines.rest.n > 0 && bytes_left > 0) {
        arena_reset(&arena);
        TRY(csv_take(&lines, t->separator, &arena, &row));
        bytes_left -= size_min(bytes_left, row.scanned_bytes);
        for (size_t i = 0; i < row.n; i++) {
            io_counts[i] += mail_address_has_at(row.cells[i].text);
        }
    }
    return OK;
}

/* In a staff list, "Address" is often the postal address, and Microsoft's "Source" says where an account comes from.
 * Such a column is ignored if another one has far more mail addresses. */
static enum err postal_columns_ignore(struct table *t)
{
    uint32_t counts[CSV_CELLS_MAX] = {0};
    uint32_t most = 0;
    size_t candidates = 0;
    for (size_t i = 0; i < t->n_columns; i++) {
        candidates += names_the_user(t->columns[i].field);
    }
    if (!t->staff || candidates < 2) {
        return OK;
    }
    TRY(addresses_count(t, counts));
    for (size_t i = 0; i < t->n_columns; i++) {
        most = names_the_user(t->columns[i].field) ? u32_max(most, counts[i]) : most;
    }
    for (size_t i = 0; i < t->n_columns; i++) {
        if (2 * counts[i] < most && import_letters_among(t->record.cells[i].text, "address adresse source ")) {
            t->columns[i].field = FIELD_IGNORED;
            t->skipped[i] = true;
        }
    }
    return OK;
}

/* Gives each column of the header in t->record its field, and lists those with a known name in the set. */
static enum err columns_assign(struct import_set *s, struct table *t)
{
    t->n_columns = t->record.n;
    for (size_t i = 0; i < t->n_columns; i++) {
        const struct slice name = import_trim(t->record.cells[i].text);
        t->columns[i] = column_find(t, name);
        const char *listed = t->columns[i].field == FIELD_IGNORED ? "" : arena_slice_str(&s->scratch, name);
        TRY_ALLOC(listed);
        TRY(import_text_append(s, listed, &s->columns.items, &s->columns.n));
    }
    TRY(columns_skip(s, t));
    for (size_t i = 0; i < t->n_columns; i++) {
        if (t->skipped[i]) {
            t->columns[i] = (struct import_column){.field = FIELD_IGNORED};
        }
    }
    several_ids_ignore(t);
    several_names_ignore(t);
    return postal_columns_ignore(t);
}

static enum err columns_take(struct import_set *s, uint32_t line, struct table *t)
{
    struct slice names[FIELD_N] = {{.n = 0}};
    TRY(columns_assign(s, t));
    for (size_t i = 0; i < t->n_columns; i++) {
        struct slice name = import_trim(t->record.cells[i].text);
        enum import_field field = t->columns[i].field;
        if (field == FIELD_IGNORED && name.n > 0) {
            TRY(import_ignored(s, line, "column", name));
        } else if (field != FIELD_IGNORED && names[field].n > 0 && !(t->staff && field == FIELD_ALIASES)) {
            return import_bad(s, line, "the columns %s and %s mean the same: rename the one that is to be ignored",
                              import_shown(s, names[field]), import_shown(s, name));
        }
        names[field] = name;
        t->unnamed[i] = name.n == 0 && !t->skipped[i];
    }
    return OK;
}

static bool record_has_address(const struct table *t, const struct csv_record *r)
{
    for (size_t i = 0; i < r->n && i < t->n_columns; i++) {
        struct slice cell = import_trim(r->cells[i].text);
        const enum import_field field = t->columns[i].field;
        bool is_address = field == FIELD_ADDRESS || field == FIELD_USER || field == FIELD_PRINCIPAL;
        if (is_address && mail_address_has_at(cell) && slice_find(cell, ' ') == cell.n) {
            return r->n > 1;
        }
    }
    return false;
}

/* What stands above the header is a title, unless the sheet was sorted together with its header. */
static enum err title_check(struct import_set *s, struct slice text, uint32_t header_line, struct table *t)
{
    struct import_lines lines = {.rest = text};
    while (lines.rest.n > 0 && lines.number + 1 < header_line && t->scan_bytes_left > 0) {
        bool comment = lines.rest.p[0] == '#';
        arena_reset(&s->scratch);
        TRY(record_take(s, t, &lines, &t->record));
        bool skipped = false;
        TRY(record_skip(s, t, lines.number, &skipped));
        if (!comment && !skipped && record_has_address(t, &t->record)) {
            TRY(import_go_on(
                import_bad(s, t->record.line, "this row stands above the header of line %u", header_line)));
        }
    }
    return OK;
}

static enum err header_read(struct import_set *s, struct slice text, struct table *t)
{
    enum err e = header_find(s, text, t);
    if (e == ERR_NOTFOUND) {
        TRY(import_table_staff_refuse(s, text));
        return import_bad(s, 0,
                          "no line names the columns: write a header such as address,password,quota above the rows, or "
                          "give --columns address,password,quota");
    }
    TRY(e);
    uint32_t line = t->record.line;
    TRY(columns_take(s, line, t));
    return title_check(s, text, line, t);
}

/* The separator is the one that comes first in the first row. */
static enum err columns_from_option(struct import_set *s, struct slice text, struct table *t)
{
    struct import_lines lines = {.rest = slice_str(s->options.columns)};
    struct slice line = {.n = 0};
    TRY(csv_take(&lines, ',', &s->scratch, &t->record));
    if (!record_is_header(t)) {
        return import_bad(s, 0, "--columns must name an address and one more field, as address,password");
    }
    t->lines = lines = (struct import_lines){.rest = text};
    while (import_is_comment(line) && import_line_take(&lines, &line)) {
    }
    t->separator = import_or(slice_sub(line, import_find_any(line, SEPARATORS), line.n), slice_str(",")).p[0];
    return columns_take(s, 0, t);
}

/* --- rows --- */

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
            TRY(buf_append_u8(&joined, ' '));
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
    if (known == t->record.n || column_find(t, t->record.cells[known].text).field != t->columns[known].field) {
        return false;
    }
    for (size_t i = 0; i < t->record.n; i++) {
        struct import_column column = column_find(t, t->record.cells[i].text);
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
            TRY(record_take(s, t, &lines, &inner));
            if (record_has_address(t, &inner)) {
                t->record.problem = "a quote is closed only in a later row; within quotes a quote is written twice";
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
    const char *problem = t->record.problem;
    if (problem == NULL && t->record.n > t->n_columns) {
        problem = "there are more cells than columns: a value that holds the separator needs quotes";
    }
    if (problem == NULL && row.line == s->unended_line && record_is_short(t)) {
        problem = "the last row lacks cells and its line end, so the file may be cut";
    }
    if (problem != NULL) {
        TRY(import_go_on(import_bad(s, row.line, "%s", problem)));
        return import_row_reject(s, &row);
    }
    if (t->record.n == 0 || header_repeats(t)) {
        return OK;
    }
    for (size_t i = 0; i < t->record.n; i++) {
        if (t->unnamed[i] && import_trim(t->record.cells[i].text).n > 0) {
            t->unnamed[i] = false;
            TRY(import_note(s, row.line, "column %zu has no name, and is ignored", i + 1));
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
        TRY(record_take(s, t, &t->lines, &t->record));
        bool skipped = false;
        TRY(record_skip(s, t, t->lines.number, &skipped));
        if (!skipped) {
            TRY(import_go_on(record_add(s, t)));
        }
        if (t->scan_bytes_left == 0) {
            return import_bad(s, 0, "too many quotes are not closed, so the rows cannot be told apart");
        }
        if (import_has_too_many_problems(s)) {
            return ERR_INVAL;
        }
    }
    TRY(skip_lines_check(s, t, UINT32_MAX));
    TRY(import_staff_finish(s));
    if (t->n_comments > 0) {
        return import_note(s, 0, "rows that begin with # are left out: %zu", t->n_comments);
    }
    return OK;
}

enum err import_table_read(struct import_set *s, struct slice text)
{
    struct table t = {.staff = s->options.staff, .scan_bytes_left = SCANS_MAX * text.n + HEADER_SEARCH_BYTES_MAX};
    if (s->options.columns != NULL) {
        TRY(columns_from_option(s, text, &t));
    } else {
        TRY(header_read(s, text, &t));
    }
    s->options.format = t.separator == '\t' ? IMPORT_TSV : IMPORT_CSV;
    return rows_read(s, &t);
}
