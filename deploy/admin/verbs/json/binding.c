#include "deploy/admin/verbs/json/binding.h"

#include <stdio.h>

#include "deploy/admin/verbs/context/note.h"
#include "proto/base/minmax.h"

#define NUMBER_BYTES 32
#define SECONDS_MAX 1e12

const struct verb_param *verb_member_find(const struct verb_def *def, const char *member)
{
    for (const struct verb_param *p = def->params; p != NULL && p->name != NULL; p++) {
        if (p->type != PARAM_OUTPUT && strcmp(verb_member_name(p), member) == 0) {
            return p;
        }
    }
    return NULL;
}

enum err verb_bind_fail(struct verb_binding *b, const char *field, const struct phrase *problem)
{
    b->field = field;
    b->problem = problem;
    return ERR_INVAL;
}

/* --- texts --- */

static enum err arg_append(struct verb_binding *b, const struct verb_param *p, const char *text)
{
    if (b->n_args == b->args_max) {
        const size_t max = size_max(2 * b->args_max, VERB_PARAMS_MAX);
        struct verb_arg *args = arena_calloc(b->arena, max, sizeof(*args));
        TRY_ALLOC(args);
        for (size_t i = 0; i < b->n_args; i++) {
            args[i] = b->args[i];
        }
        b->args = args;
        b->args_max = max;
    }
    b->args[b->n_args++] = (struct verb_arg){p->name, text};
    return OK;
}

static enum err flag_bind(struct verb_binding *b, const struct verb_param *p, const char *text)
{
    if (text[0] == '\0' || strcmp(text, "true") == 0) {
        return arg_append(b, p, NULL);
    }
    if (strcmp(text, "false") != 0) {
        return verb_bind_fail(b, verb_member_name(p), PHRASE("value.boolean", "the value must be true or false"));
    }
    return OK;
}

/* Results have times as Unix seconds, so requests may too. */
static enum err time_bind(struct verb_binding *b, const struct verb_param *p, const char *text)
{
    if (text[0] != '\0' && text[strspn(text, "0123456789.")] == '\0') {
        const int whole = (int)strcspn(text, ".");
        char ms[] = "000"; /* JSON's writers leave out zeros at the end */
        const char *fraction = text + whole + (text[whole] == '.');
        memcpy(ms, fraction, strnlen(fraction, strlen(ms)));
        text = arena_printf(b->arena, "@%.*s.%s", whole, text, ms);
    }
    TRY_ALLOC(text);
    return arg_append(b, p, text);
}

static enum err copy_bind(struct verb_binding *b, const struct verb_param *p, const char *text)
{
    if (p->type == PARAM_FLAG) {
        return flag_bind(b, p, text);
    }
    if (p->type == PARAM_TIME) {
        return time_bind(b, p, text);
    }
    if (p->type == PARAM_SECRET && (p->use & PARAM_OPTION) == 0) {
        return OK;
    }
    if (p->type == PARAM_SECRET) {
        return arg_append(b, p, NULL);
    }
    if (p->type == PARAM_INPUT && (text[0] != '\0' || (p->use & PARAM_NULLABLE) == 0)) {
        return arg_append(b, p, p->name); /* by which verb_binding_read finds it */
    }
    return arg_append(b, p, text);
}

enum err verb_bind_text(struct verb_binding *b, const struct verb_param *p, struct slice text)
{
    struct slice *value = &b->values[p - b->def->params];
    if (slice_find(text, '\0') < text.n) {
        return verb_bind_fail(b, verb_member_name(p),
                              PHRASE("value.nul", "the value must not contain a NUL character"));
    }
    if (value->p != NULL && (p->use & PARAM_REPEATED) == 0) {
        return verb_bind_fail(b, verb_member_name(p), PHRASE("value.twice", "this field must not be given twice"));
    }
    const char *copy = arena_slice_str(b->arena, text);
    TRY_ALLOC(copy);
    *value = slice_str(copy);
    return copy_bind(b, p, copy);
}

/* --- JSON --- */

static bool takes_boolean(const struct verb_param *p)
{
    return p->type == PARAM_FLAG || p->type == PARAM_BOOL;
}

static bool takes_number(const struct verb_param *p)
{
    return p->type == PARAM_NUMBER || p->type == PARAM_BYTES || p->type == PARAM_TIME;
}

static bool takes_string(const struct verb_param *p)
{
    return !takes_boolean(p) && (p->type != PARAM_NUMBER || p->check != NULL);
}

static const struct phrase *type_problem(const struct verb_param *p)
{
    if (takes_boolean(p)) {
        return PHRASE("value.boolean", "the value must be true or false");
    }
    if (takes_number(p)) {
        return PHRASE("value.whole", "the value must be a whole number that is not negative");
    }
    return PHRASE("value.string", "the value must be a string");
}

static struct slice string_of(const json_t *value)
{
    return slice_make(json_string_value(value), json_string_length(value));
}

static enum err scalar_bind(struct verb_binding *b, const struct verb_param *p, const json_t *value)
{
    char number[NUMBER_BYTES];
    const double real = json_real_value(value);
    if (json_is_string(value) && takes_string(p)) {
        return verb_bind_text(b, p, string_of(value));
    }
    if (json_is_boolean(value) && takes_boolean(p)) {
        return verb_bind_text(b, p, slice_str(json_is_true(value) ? "true" : "false"));
    }
    if (json_is_integer(value) && json_integer_value(value) >= 0 && takes_number(p)) {
        snprintf(number, sizeof(number), "%" JSON_INTEGER_FORMAT, json_integer_value(value));
    } else if (json_is_real(value) && real >= 0 && real < SECONDS_MAX && p->type == PARAM_TIME) {
        snprintf(number, sizeof(number), "%.3f", real);
    } else {
        return verb_bind_fail(b, verb_member_name(p), type_problem(p));
    }
    return verb_bind_text(b, p, slice_str(number));
}

/* An empty list is not taken for an absent one, which to many verbs means all. */
static enum err member_bind(struct verb_binding *b, const struct verb_param *p, const json_t *value)
{
    const bool repeated = (p->use & PARAM_REPEATED) != 0;
    const bool empty = json_is_null(value) || (repeated && json_is_array(value) && json_array_size(value) == 0);
    const struct slice bound = b->values[p - b->def->params];
    if (bound.p != NULL && json_is_string(value) && slice_eq(bound, string_of(value))) {
        return OK;
    }
    if (bound.p != NULL) {
        return verb_bind_fail(b, verb_member_name(p),
                              PHRASE("value.differs_from_path", "the value must match the name in the URL path"));
    }
    if (empty && (p->use & PARAM_NULLABLE) != 0 && !verb_param_is_flag(p)) {
        return verb_bind_text(b, p, slice_str(""));
    }
    if (!repeated) {
        return scalar_bind(b, p, value);
    }
    if (json_array_size(value) == 0) {
        return verb_bind_fail(b, verb_member_name(p),
                              PHRASE("value.list", "the value must be a list with at least one element"));
    }
    for (size_t i = 0; i < json_array_size(value); i++) {
        TRY(scalar_bind(b, p, json_array_get(value, i)));
    }
    return OK;
}

/* Whether some member lies within this one. */
static bool is_nest(const struct verb_def *def, const char *name)
{
    const size_t n = strlen(name);
    for (const struct verb_param *p = def->params; n > 0 && p != NULL && p->name != NULL; p++) {
        if (strncmp(verb_member_name(p), name, n) == 0 && verb_member_name(p)[n] == '.') {
            return true;
        }
    }
    return false;
}

/* nest: the object's own name; empty at the top. */
static enum err object_bind(struct verb_binding *b, const char *nest, json_t *object)
{
    for (void *it = json_object_iter(object); it != NULL; it = json_object_iter_next(object, it)) {
        const char *key = json_object_iter_key(it);
        json_t *value = json_object_iter_value(it);
        const char *name = arena_printf(b->arena, "%s%.*s%s", nest, nest[0] != '\0', ".", key);
        TRY_ALLOC(name);
        const struct verb_param *p = verb_member_find(b->def, name);
        if (strchr(key, '.') != NULL || (p == NULL && !is_nest(b->def, name))) {
            b->unknown = true;
            return verb_bind_fail(
                b, name, PHRASE("value.unknown_member", "there is no such member in this request's JSON body"));
        }
        if (p != NULL) {
            TRY(member_bind(b, p, value));
        } else if (json_is_object(value)) {
            TRY(object_bind(b, name, value));
        } else {
            return verb_bind_fail(b, name, PHRASE("value.object", "the value must be an object"));
        }
    }
    return OK;
}

enum err verb_bind_json(struct verb_binding *b, json_t *object)
{
    return object_bind(b, "", object);
}

/* --- what the verb asks for --- */

enum err verb_binding_secret(const struct verb_binding *b, struct verb *v, const struct verb_param *p,
                             struct slice *out)
{
    const struct slice value = b->values[p - b->def->params];
    if (value.n == 0) {
        return verb_refuse(v, p->name,
                           CODED("value.missing_or_empty", "this field is required, and must not be empty"));
    }
    const char *copy = arena_slice_str(&v->arena, value);
    if (copy == NULL) {
        return verb_report(v, ERR_NOMEM, NULL);
    }
    *out = slice_str(copy);
    return OK;
}

/* The name is a parameter's own, or its `otherwise`. */
enum err verb_binding_read(const struct verb_binding *b, struct verb *v, const char *name, struct buf *out)
{
    for (const struct verb_param *p = b->def->params; p->name != NULL; p++) {
        if (p->type == PARAM_INPUT && verb_text(v, p->name) == name) {
            if (!verb_given(v, p->name)) {
                return verb_refuse(v, p->name, CODED("value.missing", "this field is required"));
            }
            return buf_append_slice(out, b->values[p - b->def->params]);
        }
    }
    return ERR_NOTFOUND;
}
