/* Finds a table's header, and gives each column its field. The header is the first record that names an address and
 * one more field, with any separator. If a staff list has no such record, the address alone will do. */
#include "deploy/admin/account_files/table.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define TITLE_LINES_MAX 1000
#define HEADER_BYTES_MAX ((size_t)64 * 1024)
/* The search for the header ends when it has read this much. Looking a cell up counts as HEADER_CELL_COST_BYTES. */
#define HEADER_SEARCH_BYTES_MAX (16 * HEADER_BYTES_MAX)
#define HEADER_CELL_COST_BYTES 128
#define SEPARATORS ",;\t|"

struct import_column table_column_find(const struct table *t, struct slice name)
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
            fields |= UINT64_C(1) << table_column_find(t, r->cells[i].text).field;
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
    return import_bad(
        s, 0,
        CODED("import.no_password_column",
              "no column has passwords or targets; for a staff list, use --invite to create users who choose "
              "their own passwords; otherwise write a header such as address,password,quota"));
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
        if (names_the_user(t->columns[i].field)) {
            most = u32_max(most, counts[i]);
        }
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
        t->columns[i] = table_column_find(t, name);
        const char *listed = t->columns[i].field == FIELD_IGNORED ? "" : arena_slice_str(&s->scratch, name);
        TRY_ALLOC(listed);
        TRY(import_text_append(s, listed, &s->columns.items, &s->columns.n));
    }
    TRY(table_columns_skip(s, t));
    for (size_t i = 0; i < t->n_columns; i++) {
        if (t->skipped[i]) {
            t->columns[i] = (struct import_column){.field = FIELD_IGNORED};
        }
    }
    several_ids_ignore(t);
    several_names_ignore(t);
    return postal_columns_ignore(t);
}

/* A table with people's names is a staff list, even if the caller has not said so. */
static bool names_people(struct slice column)
{
    const enum import_field field = import_staff_field(column);
    return field == FIELD_FIRST_NAME || field == FIELD_LAST_NAME || field == FIELD_OF(PROPERTY_NAME);
}

static enum err columns_take(struct import_set *s, uint32_t line, struct table *t)
{
    struct slice names[FIELD_N] = {{.n = 0}};
    TRY(columns_assign(s, t));
    for (size_t i = 0; i < t->n_columns; i++) {
        struct slice name = import_trim(t->record.cells[i].text);
        enum import_field field = t->columns[i].field;
        if (field == FIELD_IGNORED && name.n > 0) {
            TRY(import_ignored(s, line, IMPORT_PART_COLUMN, name));
        } else if (field != FIELD_IGNORED && names[field].n > 0 && !(t->staff && field == FIELD_ALIASES)) {
            return import_bad(s, line,
                              CODED("import.same_columns first second",
                                    "the columns %s and %s mean the same: rename the one that is to be ignored"),
                              import_shown(s, names[field]), import_shown(s, name));
        }
        if (t->staff || names_people(name)) {
            s->is_staff_table = true;
        }
        names[field] = name;
        t->unnamed[i] = name.n == 0 && !t->skipped[i];
    }
    return OK;
}

bool table_record_has_address(const struct table *t, const struct csv_record *r)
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
        TRY(table_record_take(s, t, &lines, &t->record));
        bool skipped = false;
        TRY(table_record_skip(s, t, lines.number, &skipped));
        if (!comment && !skipped && table_record_has_address(t, &t->record)) {
            TRY(import_go_on(import_bad(
                s, t->record.line,
                CODED("import.above_header line", "this row is above the header, which is in line %u"), header_line)));
        }
    }
    return OK;
}

static enum err header_read(struct import_set *s, struct slice text, struct table *t)
{
    enum err e = header_find(s, text, t);
    if (e == ERR_NOTFOUND) {
        TRY(import_table_staff_refuse(s, text));
        return import_bad(
            s, 0,
            CODED("import.no_header",
                  "no line names the columns: write a header such as address,password,quota above the rows, or "
                  "give --columns address,password,quota"));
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
        return import_bad(
            s, 0,
            CODED("import.bad_columns",
                  "--columns must name an address column and at least one other column, as in `address,password`"));
    }
    t->lines = lines = (struct import_lines){.rest = text};
    while (import_is_comment(line) && import_line_take(&lines, &line)) {
    }
    t->separator = import_or(slice_sub(line, import_find_any(line, SEPARATORS), line.n), slice_str(",")).p[0];
    return columns_take(s, 0, t);
}

enum err table_header_read(struct import_set *s, struct slice text, struct table *t)
{
    if (s->options.columns != NULL) {
        return columns_from_option(s, text, t);
    }
    return header_read(s, text, t);
}
