#include "deploy/admin/ctl/ctl_out.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "deploy/admin/ctl/ctl_columns.h"
#include "deploy/admin/ctl/ctl_text.h"
#include "deploy/admin/verbs/context/wording.h"
#include "deploy/admin/verbs/json/writer.h"
#include "deploy/config/local_time.h"
#include "proto/base/assert.h"
#include "proto/base/mem.h"

#define CELL_BYTES_MAX (16 * 1024 * 1024) /* enough for the targets of the largest list, even if all are escaped */

/* A list or an object that has been begun. */
struct part {
    const char *name;
    size_t n; /* rows so far */
};

struct ctl_out {
    enum verb_form form;
    struct verb_json json;
    struct part parts[VERB_DEPTH_MAX];
    size_t depth;
    struct buf cell; /* the text of one cell; JSON that is not printed yet */
    struct ctl_columns table;
    bool fields; /* the table holds fields, not rows */
    bool any;    /* a table has been begun */
    int error;   /* ENOMEM: something was not printed */
};

enum err ctl_out_new(enum verb_form form, struct ctl_out **out)
{
    struct ctl_out *o = mem_zalloc(sizeof(*o));
    TRY_ALLOC(o);
    o->form = form;
    o->json = (struct verb_json){&o->cell, .row_lines = true, .escape_bidi = ctl_text_reader() == CTL_FOR_PEOPLE};
    buf_init(&o->cell, form == FORM_JSON ? SIZE_MAX / 2 : CELL_BYTES_MAX);
    ctl_columns_init(&o->table);
    *out = o;
    return OK;
}

/* A stream remembers that a write has failed, but not why. */
static bool ctl_out_reader_is_gone(void)
{
    struct pollfd out = {.fd = STDOUT_FILENO};
    return ferror(stdout) && poll(&out, 1, 0) == 1 && (out.revents & (POLLERR | POLLHUP)) != 0;
}

int ctl_out_close(struct ctl_out *o)
{
    int error = o->error;
    ctl_columns_print(&o->table);
    if (fflush(stdout) != 0) {
        error = errno;
    } else if (ferror(stdout)) {
        error = ctl_out_reader_is_gone() ? EPIPE : EIO;
    }
    ctl_columns_fini(&o->table);
    buf_fini(&o->cell);
    mem_free(o);
    return error;
}

/* --- cells --- */

static enum err time_append(struct buf *out, uint64_t seconds)
{
    char text[32] = "-";
    if (seconds != 0) {
        local_time_format((int64_t)seconds, text);
    }
    return buf_append_str(out, text);
}

static enum err text_append(struct buf *out, enum verb_form form, const char *text)
{
    return ctl_text_append(form == FORM_TABLE ? CTL_FOR_PEOPLE : ctl_text_reader(), out, text);
}

static enum err texts_append(struct buf *out, enum verb_form form, const struct verb_value *x)
{
    const char *between = " ";
    if (form == FORM_LINES && x->cell->between != NULL) {
        between = x->cell->between;
    }
    for (size_t i = 0; i < x->n; i++) {
        if (i > 0) {
            TRY(buf_append_str(out, between));
        }
        TRY(text_append(out, form, x->texts[i]));
    }
    return OK;
}

static enum err numbers_append(struct buf *out, const struct verb_value *x)
{
    const char *before = "";
    for (size_t i = 0; i < x->n; i++) {
        TRY(buf_printf(out, "%s%" PRIu64, before, x->numbers[i]));
        before = ",";
    }
    return OK;
}

static enum err value_append(struct buf *out, enum verb_form form, const struct verb_value *x)
{
    char size[VERB_SIZE_TEXT_BYTES];
    switch (x->cell->type) {
    case CELL_TEXT:
        return text_append(out, form, x->text);
    case CELL_TEXTS:
        return texts_append(out, form, x);
    case CELL_NUMBERS:
        return numbers_append(out, x);
    case CELL_BOOL:
        return buf_append_str(out, x->flag ? "yes" : "no");
    case CELL_TIME:
        return time_append(out, (uint64_t)x->seconds);
    case CELL_TIME_MS:
        return time_append(out, x->number / 1000);
    case CELL_BYTES:
    case CELL_NUMBER:
    case CELL_LIST:
        break;
    }
    if (x->cell->type == CELL_BYTES && form == FORM_TABLE) {
        return buf_append_str(out, verb_size_text(x->number, size));
    }
    return buf_append_u64_dec(out, x->number);
}

/* Leaves the value in o->cell, as a line or a table shows it. */
static enum err cell_text(struct ctl_out *o, const struct verb_value *x)
{
    buf_reset(&o->cell);
    if (x->shown != NULL) {
        return text_append(&o->cell, o->form, x->shown);
    }
    if (x->cell->zero != NULL && !x->none && x->number == 0) {
        return buf_append_str(&o->cell, x->cell->zero);
    }
    if (x->none || (o->form == FORM_TABLE && verb_value_is_empty(x))) {
        return buf_append_str(&o->cell, "-");
    }
    return value_append(&o->cell, o->form, x);
}

/* --- lines --- */

static enum err line_cell(struct ctl_out *o, const char *before, const struct verb_value *x)
{
    TRY(cell_text(o, x));
    fputs(before, stdout);
    if (o->cell.len > 0) {
        fwrite(buf_slice(&o->cell).p, 1, o->cell.len, stdout);
    }
    return OK;
}

static enum err line_row(struct ctl_out *o, const struct part *list, const struct verb_value *values, size_t n)
{
    const char *between = "";
    if (list->name != NULL && (n == 0 || values[0].cell->before == NULL)) {
        fputs(list->name, stdout);
        between = "\t";
    }
    for (size_t i = 0; i < n; i++) {
        if (!verb_value_is_left_out(&values[i])) {
            TRY(line_cell(o, values[i].cell->before != NULL ? values[i].cell->before : between, &values[i]));
            between = "\t";
        }
    }
    putchar('\n');
    return OK;
}

static enum err line_field(struct ctl_out *o, const struct verb_value *x)
{
    fputs(x->cell->name, stdout);
    TRY(line_cell(o, "\t", x));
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

static bool is_right(const struct ctl_out *o, const struct verb_value *x)
{
    return !o->fields && (x->cell->type == CELL_NUMBER || x->cell->type == CELL_BYTES);
}

static enum err table_title(struct ctl_out *o, const struct verb_value *x)
{
    buf_reset(&o->cell);
    const char *title = x->cell->title != NULL ? x->cell->title : x->cell->name;
    for (const char *p = title; *p != '\0'; p++) {
        uint8_t letter = (uint8_t)*p;
        if (letter == '_' || letter == '.') {
            letter = ' ';
        } else if (!o->fields) {
            letter = ascii_upper(letter);
        }
        TRY(buf_append_u8(&o->cell, letter));
    }
    return ctl_columns_cell(&o->table, buf_slice(&o->cell), is_right(o, x));
}

static enum err table_value(struct ctl_out *o, const struct verb_value *x)
{
    TRY(cell_text(o, x));
    return ctl_columns_cell(&o->table, buf_slice(&o->cell), is_right(o, x));
}

static enum err table_line(struct ctl_out *o, const struct verb_value *values, size_t n,
                           enum err (*put)(struct ctl_out *o, const struct verb_value *x))
{
    for (size_t i = 0; i < n; i++) {
        TRY(put(o, &values[i]));
    }
    return ctl_columns_end_row(&o->table);
}

static enum err table_row(struct ctl_out *o, const struct part *list, const struct verb_value *values, size_t n)
{
    if (list->n == 0) {
        table_begin(o, false);
        TRY(table_line(o, values, n, table_title));
    }
    return table_line(o, values, n, table_value);
}

static enum err table_field(struct ctl_out *o, const struct verb_value *x)
{
    if (!o->fields) {
        table_begin(o, true);
    }
    TRY(table_title(o, x));
    return table_line(o, x, 1, table_value);
}

/* --- documents --- */

static void note(struct ctl_out *o, enum err e)
{
    if (e != OK) {
        o->error = ENOMEM;
    }
}

static void json_print(struct ctl_out *o)
{
    if (o->cell.len > 0) {
        fwrite(buf_slice(&o->cell).p, 1, o->cell.len, stdout);
    }
    if (o->json.depth == 0) {
        putchar('\n');
    }
    buf_reset(&o->cell);
    note(o, o->json.error);
}

void ctl_out_begin(struct verb *v, enum verb_shape shape, const char *name)
{
    struct ctl_out *o = ctl_of(v)->out;
    if (o->form == FORM_JSON) {
        verb_json_begin(&o->json, shape, name);
        json_print(o);
        return;
    }
    ASSERT(o->depth < VERB_DEPTH_MAX);
    o->parts[o->depth++] = (struct part){.name = name};
}

void ctl_out_row(struct verb *v, const struct verb_value *values, size_t n)
{
    struct ctl_out *o = ctl_of(v)->out;
    if (o->form == FORM_JSON) {
        verb_json_row(&o->json, v, values, n);
        json_print(o);
        return;
    }
    struct part *list = &o->parts[o->depth - 1];
    if (o->form == FORM_TABLE) {
        note(o, table_row(o, list, values, n));
    } else {
        note(o, line_row(o, list, values, n));
    }
    list->n++;
}

void ctl_out_fields(struct verb *v, const struct verb_value *values, size_t n)
{
    struct ctl_out *o = ctl_of(v)->out;
    if (o->form == FORM_JSON) {
        verb_json_fields(&o->json, v, values, n);
        json_print(o);
        return;
    }
    for (size_t i = 0; i < n; i++) {
        if (verb_value_is_left_out(&values[i])) {
            continue;
        }
        if (o->form == FORM_TABLE) {
            note(o, table_field(o, &values[i]));
        } else {
            note(o, line_field(o, &values[i]));
        }
    }
}

void ctl_out_end(struct verb *v)
{
    struct ctl_out *o = ctl_of(v)->out;
    if (o->form == FORM_JSON) {
        verb_json_end(&o->json);
        json_print(o);
    } else if (--o->depth == 0) {
        ctl_columns_print(&o->table);
    }
}
