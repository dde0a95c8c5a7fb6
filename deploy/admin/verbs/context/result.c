#include "deploy/admin/verbs/context/result.h"

#include "deploy/admin/verbs/context/note.h"
#include "deploy/admin/verbs/context/param.h"
#include "proto/base/assert.h"

enum verb_form verb_form(const struct verb *v)
{
    return v->caller->form;
}

/* --- cells --- */

static bool cells_are_wanted(const struct verb *v)
{
    return verb_form(v) == FORM_DATA || (v->def->forms & verb_form(v)) != 0;
}

static const struct verb_cell *cell_find(const struct verb_cell *cells, const char *name)
{
    ASSERT(cells != NULL);
    while (cells->name != NULL && strcmp(cells->name, name) != 0) {
        cells++;
    }
    ASSERT(cells->name != NULL);
    return cells;
}

static bool is_in_form(const struct verb_cell *cell, enum verb_form form)
{
    return cell->only == 0 || (cell->only & form) != 0 || (form == FORM_DATA && (cell->only & FORM_JSON) != 0);
}

/* No member is set but the one that the type names. */
static bool fits_type(const struct verb_value *x, enum verb_cell_type type)
{
    return (x->text == NULL || type == CELL_TEXT) && (x->texts == NULL || type == CELL_TEXTS) &&
           (x->number == 0 || type == CELL_NUMBER || type == CELL_BYTES || type == CELL_TIME_MS) &&
           (x->numbers == NULL || type == CELL_NUMBERS) && (!x->flag || type == CELL_BOOL) &&
           (x->phrase == NULL || x->cell->coded) && (x->seconds == 0 || type == CELL_TIME) &&
           (x->rows != NULL) == (type == CELL_LIST);
}

/* Gives each value its cell, and keeps those that the caller's form has. Returns their number. */
static size_t values_prepare(const struct verb *v, struct verb_value *values, size_t n)
{
    size_t kept = 0;
    for (size_t i = 0; i < n; i++) {
        struct verb_value x = values[i];
        x.cell = cell_find(v->open[v->depth - 1].cells, x.name);
        ASSERT(fits_type(&x, x.cell->type));
        x.none =
            x.none || (x.cell->type == CELL_TEXT && x.text == NULL) || (x.cell->type == CELL_TIME_MS && x.number == 0);
        if (is_in_form(x.cell, verb_form(v)) && (x.hidden & verb_form(v)) == 0 &&
            (x.rows == NULL || (verb_form(v) & FORMS_TEXT) == 0)) {
            values[kept++] = x;
        }
    }
    return kept;
}

bool verb_value_is_empty(const struct verb_value *x)
{
    const enum verb_cell_type type = x->cell->type;
    return x->none || (type == CELL_TEXT && x->text[0] == '\0') ||
           ((type == CELL_TEXTS || type == CELL_NUMBERS) && x->n == 0);
}

bool verb_value_is_left_out(const struct verb_value *x)
{
    return x->cell->optional && verb_value_is_empty(x);
}

/* --- lists and objects --- */

static void shape_begin(struct verb *v, enum verb_shape shape, const char *name, const struct verb_cell *cells,
                        bool shown)
{
    ASSERT(v->depth < VERB_DEPTH_MAX && cells != NULL);
    v->open[v->depth++] = (struct verb_shape_open){shape, cells, shown};
    v->has_result = true;
    if (shown) {
        v->caller->sink->begin(v, shape, name);
    }
}

static void end_to_depth(struct verb *v, size_t depth)
{
    while (v->depth > depth) {
        if (v->open[--v->depth].shown) {
            v->caller->sink->end(v);
        }
    }
}

static void object_enter(struct verb *v)
{
    if (v->depth == 0) {
        shape_begin(v, SHAPE_OBJECT, NULL, v->def->fields, cells_are_wanted(v));
    }
    ASSERT(v->open[0].shape == SHAPE_OBJECT);
    end_to_depth(v, 1);
}

void verb_list(struct verb *v, const char *name)
{
    if (name == NULL) {
        shape_begin(v, SHAPE_LIST, NULL, v->def->rows, cells_are_wanted(v));
        return;
    }
    object_enter(v);
    const struct verb_cell *list = cell_find(v->def->fields, name);
    shape_begin(v, SHAPE_LIST, name, list->cells, cells_are_wanted(v) && is_in_form(list, verb_form(v)));
}

void verb_row(struct verb *v, struct verb_value *values, size_t n)
{
    if (v->depth == 0) {
        verb_list(v, NULL);
    }
    ASSERT(v->open[v->depth - 1].shape == SHAPE_LIST);
    n = values_prepare(v, values, n);
    if (v->open[v->depth - 1].shown) {
        v->caller->sink->row(v, values, n);
    }
}

void verb_fields(struct verb *v, struct verb_value *values, size_t n)
{
    object_enter(v);
    n = values_prepare(v, values, n);
    if (v->open[0].shown) {
        v->caller->sink->fields(v, values, n);
    }
}

void verb_rows_of(struct verb *v, const struct verb_value *list)
{
    shape_begin(v, SHAPE_LIST, NULL, list->cell->cells, true);
    list->rows(v, list->of);
    end_to_depth(v, v->depth - 1);
}

void verb_end(struct verb *v)
{
    if (!v->has_result && v->def->rows != NULL && v->def->fields == NULL) { /* the list is empty */
        verb_list(v, NULL);
    }
    end_to_depth(v, 0);
}

enum err verb_end_unhealthy(struct verb *v, enum err e)
{
    verb_end(v);
    if (verb_form(v) == FORM_DATA) {
        return OK;
    }
    return verb_fail_quietly(v, e);
}

enum err verb_flush(struct verb *v)
{
    return verb_fail_quietly(v, v->caller->sink->flush(v));
}

/* --- documents --- */

enum err verb_write(struct verb *v, struct slice bytes)
{
    return verb_fail_quietly(v, v->caller->sink->write(v, bytes));
}

enum err verb_output_open(struct verb *v, const char *param, bool secret)
{
    return verb_fail_quietly(v, v->caller->sink->output_open(v, verb_text(v, param), secret));
}

enum err verb_output_close(struct verb *v)
{
    return verb_fail_quietly(v, v->caller->sink->output_close(v));
}

/* --- progress --- */

struct verb_progress verb_progress_begin(struct verb *v, const char *what, size_t total)
{
    const struct verb_progress p = {.verb = v, .what = what, .total = total};
    v->caller->sink->progress(&p);
    return p;
}

void verb_progress_add(struct verb_progress *p, size_t n)
{
    const struct verb_progress now = {
        .verb = p->verb, .what = p->what, .total = p->total, .done = __atomic_add_fetch(&p->done, n, __ATOMIC_RELAXED)};
    p->verb->caller->sink->progress(&now);
}

void verb_progress_set(const struct verb_progress *p, size_t done, const char *detail, double share)
{
    const struct verb_progress now = {p->verb, p->what, p->total, done, false, detail, share};
    p->verb->caller->sink->progress(&now);
}

void verb_progress_end(struct verb_progress *p)
{
    p->ended = true;
    p->verb->caller->sink->progress(p);
}
