/* JSON lines: an object on each line, whose keys are the names of columns. */
#include <jansson.h>

#include "deploy/admin/account_files/reader.h"
#include "deploy/admin/account_files/vacation.h"
#include "proto/base/json_outline.h"
#include "proto/base/scope.h"

#define LINE_TREE_BYTES_MAX (16 * 1024 * 1024) /* enough for 100,000 addresses */

static void json_release(json_t **value)
{
    json_decref(*value);
}

static struct slice string_of(const json_t *value)
{
    return slice_make(json_string_value(value), json_string_length(value));
}

static enum err strings_join(const json_t *array, struct buf *out)
{
    for (size_t i = 0; i < json_array_size(array); i++) {
        if (!json_is_string(json_array_get(array, i))) {
            return ERR_INVAL;
        }
        TRY(buf_append_slice(out, string_of(json_array_get(array, i))));
        TRY(buf_append_u8(out, ' '));
    }
    return OK;
}

/* A list in one string is parted as in a table. */
static enum err list_append(struct slice list, struct buf *out)
{
    for (size_t i = 0; i < list.n; i++) {
        TRY(buf_append_u8(out, strchr(",;\t\n", list.p[i]) != NULL ? ' ' : list.p[i]));
    }
    return OK;
}

/* The value as a cell would have it. ERR_INVAL, without a message: the field takes no such type. */
static enum err value_append(enum import_field field, const json_t *value, struct buf *out)
{
    const enum property_type type = import_field_type(field);
    const bool list = type == VALUE_TEXTS;
    const bool number = !list && type != VALUE_TEXT;
    if (json_is_string(value) && list) {
        return list_append(string_of(value), out);
    }
    if (json_is_string(value)) {
        return buf_append_slice(out, string_of(value));
    }
    if (json_is_array(value) && list) {
        return strings_join(value, out);
    }
    if (json_is_boolean(value) && type == VALUE_BOOL) {
        return buf_printf(out, "%d", json_is_true(value));
    }
    if (json_is_integer(value) && (number || field == FIELD_ID)) {
        return buf_printf(out, "%lld", json_integer_value(value));
    }
    if (json_is_real(value) && number) { /* four digits, which are no thousands */
        return buf_printf(out, "%.4f", json_real_value(value));
    }
    return ERR_INVAL;
}

static enum err vacation_take(struct import_set *s, const json_t *value, struct import_row *row)
{
    Pb__Vacation made = PB__VACATION__INIT;
    const char *subject = "";
    const char *text = "";
    const char *member;
    int enabled = 1;
    json_int_t from = 0;
    json_int_t until = 0;
    if (json_unpack((json_t *)(uintptr_t)value, "{s?bs?ss?ss?Is?I!}", "enabled", &enabled, "subject", &subject, "text",
                    &text, "from", &from, "until", &until) != 0) {
        return import_bad(
            s, row->line,
            CODED(
                "import.vacation_members",
                "a vacation must be an object with only the members `enabled`, `subject`, `text`, `from` and `until`"));
    }
    made.enabled = enabled;
    made.subject = arena_strdup(&s->arena, subject);
    made.text = arena_strdup(&s->arena, text);
    made.from_s = from;
    made.until_s = until;
    row->vacation = arena_dup(&s->arena, &made, sizeof(made));
    if (made.subject == NULL || made.text == NULL || row->vacation == NULL) {
        return ERR_NOMEM;
    }
    const struct phrase *problem = import_vacation_problem(&made, &member);
    if (problem != NULL) {
        return import_bad(s, row->line, CODED("import.vacation reason", "in the vacation reply, %p"), NESTED(problem));
    }
    return OK;
}

static enum err rules_append(struct import_set *s, const json_t *rules, struct buf *out)
{
    const char *text = import_rules_text(&s->scratch, rules);
    TRY_ALLOC(text);
    return buf_append_str(out, text);
}

static enum err member_take(struct import_set *s, struct slice key, const json_t *value, struct import_row *row)
{
    struct import_column column = import_column_find(key);
    if (column.field == FIELD_OF(PROPERTY_NAME) && !json_is_string(value) && !json_is_null(value)) {
        column.field = FIELD_IGNORED; /* some directories have an object of the name's parts there */
    }
    SCOPED_BUF(text, IMPORT_FILE_BYTES_MAX);
    if (slice_eq_str(key, "vacation") && json_is_object(value)) {
        return vacation_take(s, value, row);
    }
    if (column.field == FIELD_IGNORED) {
        return import_ignored(s, row->line, IMPORT_PART_KEY, key);
    }
    if (json_is_null(value)) {
        return OK;
    }
    enum err e = column.field == FIELD_RULES && json_is_object(value) ? rules_append(s, value, &text)
                                                                      : value_append(column.field, value, &text);
    if (e == ERR_INVAL && column.field == FIELD_ID) {
        return import_ignored(s, row->line, IMPORT_PART_KEY, key);
    }
    if (e == ERR_INVAL) {
        return import_bad(s, row->line,
                          CODED("import.json_type key", "the value of %s has the wrong type: write it as a string"),
                          import_shown(s, key));
    }
    TRY(e);
    if (row->cells[column.field].n > 0) {
        return import_bad(s, row->line,
                          CODED("import.json_synonym key", "the key %s means the same as another key in this line"),
                          import_shown(s, key));
    }
    const char *copy = arena_slice_str(&s->scratch, buf_slice(&text));
    TRY_ALLOC(copy);
    row->cells[column.field] = slice_str(copy);
    if (!import_is_password(column.field)) {
        row->cells[column.field] = import_trim(slice_str(copy));
    }
    row->quota_unit |= column.unit;
    return OK;
}

/* Jansson's own text quotes the line, and with it perhaps a password. */
static enum err syntax_refuse(struct import_set *s, uint32_t line, const json_error_t *error)
{
    if (json_error_code(error) == json_error_out_of_memory) {
        return ERR_NOMEM;
    }
    if (json_error_code(error) == json_error_duplicate_key) {
        return import_bad(
            s, line, CODED("import.json_duplicate column", "a key appears twice in the JSON object, before column %d"),
            error->column);
    }
    return import_bad(
        s, line,
        CODED("import.json_incomplete column", "the line is not a complete JSON object: the error is at column %d"),
        error->column);
}

static enum err object_add(struct import_set *s, uint32_t line, struct slice text)
{
    struct import_row row = {.line = line, .exact = true, .json = true};
    json_error_t error;
    if (json_outline_of(text).tree_bytes > LINE_TREE_BYTES_MAX) {
        return import_bad(s, line, CODED("import.json_values", "the line has too many values to be parsed as JSON"));
    }
    SCOPED(json_release) json_t *object = json_loadb((const char *)text.p, text.n, JSON_REJECT_DUPLICATES, &error);
    if (object == NULL) {
        return syntax_refuse(s, line, &error);
    }
    if (!json_is_object(object)) {
        return import_bad(s, line, CODED("import.json_array", "the line must be a JSON object, not an array"));
    }
    size_t n_bad = s->n_bad;
    for (void *at = json_object_iter(object); at != NULL; at = json_object_iter_next(object, at)) {
        TRY(import_go_on(member_take(s, slice_str(json_object_iter_key(at)), json_object_iter_value(at), &row)));
    }
    if (s->n_bad != n_bad) {
        return import_row_reject(s, &row);
    }
    return import_row_add(s, &row);
}

enum err import_json_read(struct import_set *s, struct slice text)
{
    struct import_lines lines = {.rest = text};
    struct slice line;
    text = import_trim(text);
    if (slice_istarts_with(text, "[") || slice_istarts_with(text, "{\n")) {
        return import_bad(s, 0,
                          CODED("import.json_lines",
                                "JSON input must have one object on each line; convert an array with `jq -c '.[]'`, or "
                                "multi-line objects with `jq -c .`"));
    }
    while (import_line_take(&lines, &line)) {
        arena_reset(&s->scratch);
        if (!import_is_comment(line)) {
            TRY(import_go_on(object_add(s, lines.number, import_trim(line))));
        }
    }
    return OK;
}
