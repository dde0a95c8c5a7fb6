#include "deploy/program/ctl/ctl_out.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "deploy/program/ctl/ctl_columns.h"
#include "deploy/program/ctl/ctl_text.h"
#include "deploy/program/local_time.h"
#include "proto/base/assert.h"
#include "proto/base/mem.h"

#define DEPTH_MAX 4
#define CELL_BYTES_MAX (1024 * 1024)

/* A list or an object that has been begun. */
struct part {
    bool object;
    const char *name;
    size_t n; /* rows or members so far */
};

struct ctl_out {
    enum ctl_form form;
    struct part parts[DEPTH_MAX];
    size_t depth;
    struct buf cell; /* the text of one cell */
    struct ctl_columns table;
    bool fields; /* the table holds fields, not rows */
    bool any;    /* a table has been begun */
    int error;   /* ENOMEM: something was not printed */
};

enum err ctl_out_new(enum ctl_form form, struct ctl_out **out)
{
    struct ctl_out *o = mem_zalloc(sizeof(*o));
    if (o == NULL) {
        return ERR_NOMEM;
    }
    o->form = form;
    buf_init(&o->cell, CELL_BYTES_MAX);
    ctl_columns_init(&o->table);
    *out = o;
    return OK;
}

int ctl_out_close(struct ctl_out *o)
{
    int error = o->error;
    ctl_columns_print(&o->table);
    if (fflush(stdout) != 0) {
        error = errno;
    } else if (ferror(stdout)) {
        error = EIO;
    }
    ctl_columns_fini(&o->table);
    buf_fini(&o->cell);
    mem_free(o);
    return error;
}

enum ctl_form ctl_out_form(const struct verb *v)
{
    return ctl_of(v)->out->form;
}

/* --- cells --- */

static bool is_none(const struct ctl_cell *cell)
{
    return cell->none || (cell->type == CTL_CELL_TEXT && cell->text == NULL) ||
           (cell->type == CTL_CELL_TIME_MS && cell->number == 0);
}

static bool is_empty(const struct ctl_cell *cell)
{
    return is_none(cell) || (cell->type == CTL_CELL_TEXT && cell->text[0] == '\0') ||
           ((cell->type == CTL_CELL_TEXTS || cell->type == CTL_CELL_NUMBERS) && cell->number == 0);
}

static bool in_form(const struct ctl_out *o, const struct ctl_cell *cell)
{
    return (cell->only == 0 || (cell->only & o->form) != 0) && (cell->type != CTL_CELL_ROWS || o->form == CTL_JSON);
}

static bool is_printed(const struct ctl_out *o, const struct ctl_cell *cell)
{
    return in_form(o, cell) && !(cell->optional && is_empty(cell));
}

const char *ctl_out_limit(uint64_t limit)
{
    return limit == 0 ? "none" : NULL;
}

const char *ctl_out_size(uint64_t bytes, char out[16])
{
    static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
    double size = (double)bytes;
    size_t unit = 0;
    for (; size >= 1023.95; unit++) {
        size /= 1024;
    }
    snprintf(out, 16, "%.*f %s", unit > 0, size, units[unit]);
    return out;
}

static enum err time_append(struct buf *out, uint64_t seconds)
{
    char text[32] = "-";
    if (seconds != 0) {
        local_time_format((int64_t)seconds, text);
    }
    return buf_append_str(out, text);
}

static enum err text_append(struct buf *out, enum ctl_form form, const char *text)
{
    return ctl_text_append_for(form == CTL_TABLE ? CTL_FOR_PEOPLE : ctl_text_reader(), out, text);
}

static enum err texts_append(struct buf *out, enum ctl_form form, const struct ctl_cell *cell)
{
    const char *between = " ";
    if (form == CTL_LINES && cell->between != NULL) {
        between = cell->between;
    }
    for (size_t i = 0; i < cell->number; i++) {
        if (i > 0) {
            TRY(buf_append_str(out, between));
        }
        TRY(text_append(out, form, cell->texts[i]));
    }
    return OK;
}

static enum err numbers_append(struct buf *out, const struct ctl_cell *cell)
{
    const char *before = "";
    for (size_t i = 0; i < cell->number; i++) {
        TRY(buf_printf(out, "%s%" PRIu64, before, cell->numbers[i]));
        before = ",";
    }
    return OK;
}

static enum err value_append(struct buf *out, enum ctl_form form, const struct ctl_cell *cell)
{
    char size[16];
    switch (cell->type) {
    case CTL_CELL_TEXT:
        return text_append(out, form, cell->text);
    case CTL_CELL_TEXTS:
        return texts_append(out, form, cell);
    case CTL_CELL_NUMBERS:
        return numbers_append(out, cell);
    case CTL_CELL_BOOL:
        return buf_append_str(out, cell->number != 0 ? "yes" : "no");
    case CTL_CELL_TIME:
        return time_append(out, cell->number);
    case CTL_CELL_TIME_MS:
        return time_append(out, cell->number / 1000);
    case CTL_CELL_BYTES:
    case CTL_CELL_NUMBER:
    case CTL_CELL_ROWS:
        break;
    }
    if (cell->type == CTL_CELL_BYTES && form == CTL_TABLE) {
        return buf_append_str(out, ctl_out_size(cell->number, size));
    }
    return buf_append_u64_dec(out, cell->number);
}

/* Leaves the value in o->cell, as a line or a table shows it. */
static enum err cell_text(struct ctl_out *o, const struct ctl_cell *cell)
{
    buf_reset(&o->cell);
    if (cell->shown != NULL) {
        return text_append(&o->cell, o->form, cell->shown);
    }
    if (is_none(cell) || (o->form == CTL_TABLE && is_empty(cell))) {
        return buf_append_str(&o->cell, "-");
    }
    return value_append(&o->cell, o->form, cell);
}

/* --- lines --- */

static enum err line_cell(struct ctl_out *o, const char *before, const struct ctl_cell *cell)
{
    TRY(cell_text(o, cell));
    fputs(before, stdout);
    if (o->cell.len > 0) {
        fwrite(buf_slice(&o->cell).p, 1, o->cell.len, stdout);
    }
    return OK;
}

static enum err line_row(struct ctl_out *o, const struct part *list, const struct ctl_cell *cells, size_t n)
{
    const char *between = "";
    if (list->name != NULL && cells[0].before == NULL) {
        fputs(list->name, stdout);
        between = "\t";
    }
    for (size_t i = 0; i < n; i++) {
        if (is_printed(o, &cells[i])) {
            TRY(line_cell(o, cells[i].before != NULL ? cells[i].before : between, &cells[i]));
            between = "\t";
        }
    }
    putchar('\n');
    return OK;
}

static enum err line_field(struct ctl_out *o, const struct ctl_cell *cell)
{
    fputs(cell->name, stdout);
    TRY(line_cell(o, "\t", cell));
    putchar('\n');
    return OK;
}

/* --- tables --- */

static void table_begin(struct ctl_out *o, bool fields)
{
    ctl_columns_print(&o->table);
    if (o->any) {
        putchar('\n');
    }
    o->any = true;
    o->fields = fields;
}

static bool is_right(const struct ctl_out *o, const struct ctl_cell *cell)
{
    return !o->fields && (cell->type == CTL_CELL_NUMBER || cell->type == CTL_CELL_BYTES);
}

static enum err table_title(struct ctl_out *o, const struct ctl_cell *cell)
{
    buf_reset(&o->cell);
    const char *title = cell->title != NULL ? cell->title : cell->name;
    for (const char *p = title; *p != '\0'; p++) {
        uint8_t letter = (uint8_t)*p;
        if (letter == '_') {
            letter = ' ';
        } else if (!o->fields) {
            letter = ascii_upper(letter);
        }
        TRY(buf_append_u8(&o->cell, letter));
    }
    return ctl_columns_cell(&o->table, buf_slice(&o->cell), is_right(o, cell));
}

static enum err table_value(struct ctl_out *o, const struct ctl_cell *cell)
{
    TRY(cell_text(o, cell));
    return ctl_columns_cell(&o->table, buf_slice(&o->cell), is_right(o, cell));
}

static enum err table_line(struct ctl_out *o, const struct ctl_cell *cells, size_t n,
                           enum err (*put)(struct ctl_out *o, const struct ctl_cell *cell))
{
    for (size_t i = 0; i < n; i++) {
        if (in_form(o, &cells[i])) {
            TRY(put(o, &cells[i]));
        }
    }
    return ctl_columns_end_row(&o->table);
}

static enum err table_row(struct ctl_out *o, const struct part *list, const struct ctl_cell *cells, size_t n)
{
    if (list->n == 0) {
        table_begin(o, false);
        TRY(table_line(o, cells, n, table_title));
    }
    return table_line(o, cells, n, table_value);
}

static enum err table_field(struct ctl_out *o, const struct ctl_cell *cell)
{
    if (!o->fields) {
        table_begin(o, true);
    }
    TRY(table_title(o, cell));
    return table_line(o, cell, 1, table_value);
}

/* --- JSON --- */

static struct part *part_begin(struct ctl_out *o, bool object, const char *name)
{
    ASSERT(o->depth < DEPTH_MAX);
    o->parts[o->depth] = (struct part){.object = object, .name = name};
    return &o->parts[o->depth++];
}

static struct part *part_last(struct ctl_out *o, bool object)
{
    ASSERT(o->depth > 0 && o->parts[o->depth - 1].object == object);
    return &o->parts[o->depth - 1];
}

/* A bracket is printed with the first thing in it, so a command that fails before that has printed nothing. */
static void json_key(struct ctl_out *o, const char *name)
{
    printf("%c\"%s\":", part_last(o, true)->n++ == 0 ? '{' : ',', name);
}

static void json_array(const struct ctl_cell *cell)
{
    putchar('[');
    for (size_t i = 0; i < cell->number; i++) {
        if (i > 0) {
            putchar(',');
        }
        if (cell->type == CTL_CELL_TEXTS) {
            ctl_text_json(cell->texts[i]);
        } else {
            printf("%" PRIu64, cell->numbers[i]);
        }
    }
    putchar(']');
}

static void json_value(struct verb *v, const struct ctl_cell *cell)
{
    switch (cell->type) {
    case CTL_CELL_TEXT:
        ctl_text_json(cell->text);
        break;
    case CTL_CELL_TEXTS:
    case CTL_CELL_NUMBERS:
        json_array(cell);
        break;
    case CTL_CELL_NUMBER:
    case CTL_CELL_BYTES:
        printf("%" PRIu64, cell->number);
        break;
    case CTL_CELL_BOOL:
        fputs(cell->number != 0 ? "true" : "false", stdout);
        break;
    case CTL_CELL_TIME:
        printf("%" PRId64, (int64_t)cell->number);
        break;
    case CTL_CELL_TIME_MS:
        printf("%" PRIu64 ".%03" PRIu64, cell->number / 1000, cell->number % 1000);
        break;
    case CTL_CELL_ROWS:
        if (cell->list != NULL) {
            verb_rows_of(v, cell->list);
            break;
        }
        part_begin(ctl_of(v)->out, false, NULL);
        cell->rows(v, cell->of);
        ctl_out_end(v);
        break;
    }
}

static void json_field(struct verb *v, const struct ctl_cell *cell)
{
    json_key(ctl_of(v)->out, cell->name);
    if (is_none(cell)) {
        fputs("null", stdout);
    } else {
        json_value(v, cell);
    }
}

/* The rows of a document that is a list have a line each. */
static void json_row(struct verb *v, const struct part *list, const struct ctl_cell *cells, size_t n)
{
    if (list->n == 0) {
        putchar('[');
    } else if (ctl_of(v)->out->depth == 1) {
        puts(",");
    } else {
        putchar(',');
    }
    ctl_out_object(v);
    ctl_out_fields(v, cells, n);
    ctl_out_end(v);
}

static void json_end(const struct part *part, size_t depth)
{
    const char *brackets = part->object ? "{}" : "[]";
    if (part->n == 0) {
        putchar(brackets[0]);
    }
    putchar(brackets[1]);
    if (depth == 0) {
        putchar('\n');
    }
}

/* --- documents --- */

static void note(struct ctl_out *o, enum err e)
{
    if (e != OK) {
        o->error = ENOMEM;
    }
}

void ctl_out_list(struct verb *v, const char *name)
{
    if (name != NULL && ctl_of(v)->out->form == CTL_JSON) {
        json_key(ctl_of(v)->out, name);
    }
    part_begin(ctl_of(v)->out, false, name);
}

void ctl_out_row(struct verb *v, const struct ctl_cell *cells, size_t n)
{
    struct ctl_out *o = ctl_of(v)->out;
    struct part *list = part_last(o, false);
    if (o->form == CTL_JSON) {
        json_row(v, list, cells, n);
    } else if (o->form == CTL_TABLE) {
        note(o, table_row(o, list, cells, n));
    } else {
        note(o, line_row(o, list, cells, n));
    }
    list->n++;
}

void ctl_out_object(struct verb *v)
{
    part_begin(ctl_of(v)->out, true, NULL);
}

void ctl_out_fields(struct verb *v, const struct ctl_cell *cells, size_t n)
{
    struct ctl_out *o = ctl_of(v)->out;
    for (size_t i = 0; i < n; i++) {
        if (!is_printed(o, &cells[i])) {
            continue;
        }
        if (o->form == CTL_JSON) {
            json_field(v, &cells[i]);
        } else if (o->form == CTL_TABLE) {
            note(o, table_field(o, &cells[i]));
        } else {
            note(o, line_field(o, &cells[i]));
        }
    }
}

void ctl_out_end(struct verb *v)
{
    struct ctl_out *o = ctl_of(v)->out;
    ASSERT(o->depth > 0);
    const struct part *part = &o->parts[--o->depth];
    if (o->form == CTL_JSON) {
        json_end(part, o->depth);
    } else if (o->depth == 0) {
        ctl_columns_print(&o->table);
    }
}

static struct ctl_cell cell_of(const struct verb_value *x)
{
    const struct verb_cell *c = x->cell;
    return (struct ctl_cell){.name = c->name,
                             .type = (enum ctl_cell_type)(c->type - CELL_TEXT),
                             .text = x->text,
                             .texts = x->texts,
                             .numbers = x->numbers,
                             .number = x->number + x->n + x->flag + (uint64_t)x->seconds,
                             .list = x,
                             .none = x->none,
                             .optional = c->optional,
                             .shown = x->shown == NULL && x->number == 0 && !x->none ? c->zero : x->shown,
                             .title = c->title,
                             .before = c->before,
                             .between = c->between};
}

void ctl_sink_begin(struct verb *v, enum verb_shape shape, const char *name)
{
    if (shape == SHAPE_LIST) {
        ctl_out_list(v, name);
    } else {
        ctl_out_object(v);
    }
}

void ctl_sink_row(struct verb *v, const struct verb_value *values, size_t n)
{
    struct ctl_cell cells[CTL_COLUMNS_MAX];
    ASSERT(n <= CTL_COLUMNS_MAX);
    for (size_t i = 0; i < n; i++) {
        cells[i] = cell_of(&values[i]);
    }
    ctl_out_row(v, cells, n);
}

void ctl_sink_fields(struct verb *v, const struct verb_value *values, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        const struct ctl_cell cell = cell_of(&values[i]);
        ctl_out_fields(v, &cell, 1);
    }
}
