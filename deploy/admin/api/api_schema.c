#include "deploy/admin/api/api_schema.h"

#include <stdio.h>

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/context/wording.h"
#include "deploy/admin/verbs/json/binding.h"
#include "deploy/admin/verbs/json/writer.h"
#include "proto/base/piece.h"

#define NAME_BYTES 128
#define HELP_BYTES 1024

static json_t *object_schema(void)
{
    return json_pack("{s:s, s:{}}", "type", "object", "properties");
}

void api_schema_add(json_t *object, const char *name, json_t *member)
{
    json_t *members = json_object_get(object, "properties");
    char nest[NAME_BYTES];
    const char *dot = strchr(name, '.');
    if (dot == NULL) {
        json_object_set_new(members, name, member);
        return;
    }
    snprintf(nest, sizeof(nest), "%.*s", (int)(dot - name), name);
    if (json_object_get(members, nest) == NULL) {
        json_t *inner = object_schema();
        json_object_set(inner, "additionalProperties", json_object_get(object, "additionalProperties"));
        json_object_set_new(members, nest, inner);
    }
    api_schema_add(json_object_get(members, nest), dot + 1, member);
}

static json_t *array_schema(json_t *items)
{
    return json_pack("{s:s, s:o}", "type", "array", "items", items);
}

static void null_allow(json_t *schema)
{
    json_t *type = json_object_get(schema, "type");
    if (json_is_array(type)) {
        json_array_append_new(type, json_string("null"));
    } else {
        json_object_set_new(schema, "type", json_pack("[O, s]", type, "null"));
    }
    json_array_append_new(json_object_get(schema, "enum"), json_null());
}

/* --- parameters --- */

static json_t *choice_schema(const struct verb_param *p)
{
    json_t *choices = json_array();
    for (struct slice rest = slice_str(p->choices); rest.n > 0;) {
        const struct slice choice = piece_cut(&rest, '|');
        json_array_append_new(choices, json_stringn((const char *)choice.p, choice.n));
    }
    return json_pack("{s:s, s:o}", "type", "string", "enum", choices);
}

static json_t *number_schema(const struct verb_param *p)
{
    json_t *schema = json_pack("{s:s, s:s, s:I}", "type", "integer", "format", "int64", "minimum", (json_int_t)p->min);
    if (p->max != 0 && p->max <= UINT32_MAX) {
        json_object_set_new(schema, "maximum", json_integer((json_int_t)p->max));
    }
    return schema;
}

static json_t *value_schema(const struct verb_param *p)
{
    if (p->type == PARAM_FLAG || p->type == PARAM_BOOL) {
        return json_pack("{s:s}", "type", "boolean");
    }
    if (p->type == PARAM_CHOICE && p->check == NULL) {
        return choice_schema(p);
    }
    if (p->type == PARAM_NUMBER && p->check == NULL) {
        return number_schema(p);
    }
    if (p->type == PARAM_NUMBER || p->type == PARAM_BYTES) {
        return json_pack("{s:[s, s]}", "type", "integer", "string");
    }
    if (p->type == PARAM_TIME) {
        return json_pack("{s:[s, s]}", "type", "number", "string");
    }
    if (p->type == PARAM_SECRET) {
        return json_pack("{s:s, s:s, s:b}", "type", "string", "format", "password", "writeOnly", true);
    }
    return json_pack("{s:s}", "type", "string");
}

static const char *unit_of_param(const struct verb_param *p)
{
    static const char *const units[PARAM_OUTPUT + 1] = {
        [PARAM_BYTES] = " Specify a number of bytes, or a size such as \"5GiB\".",
        [PARAM_DURATION] = " Specify a duration such as \"7d\".",
        [PARAM_TIME] = " Specify Unix time in seconds, or a timestamp such as \"2026-11-30T14:05:09Z\".",
        [PARAM_INPUT] = " Send the content itself, not a file name."};
    return units[p->type];
}

/* unit may be NULL. */
static void help_add(json_t *schema, const char *help, const char *unit)
{
    char text[HELP_BYTES];
    const struct slice parts[] = {slice_str(help), slice_str(unit)};
    snprintf(text, sizeof(text), "%.*s%.*s", (int)parts[0].n, (const char *)parts[0].p, (int)parts[1].n,
             (const char *)parts[1].p);
    json_object_set_new(schema, "description", json_string(text));
}

json_t *api_schema_of_param(const struct verb_def *def, const struct verb_param *p)
{
    char worded[VERB_WORDING_BYTES];
    json_t *schema = value_schema(p);
    if ((p->use & PARAM_REPEATED) != 0) {
        schema = array_schema(schema);
    }
    help_add(schema, verb_wording_for_api(def, p->summary != NULL ? p->summary : p->help, worded), unit_of_param(p));
    if (p->role != ROLE_UNSET) {
        json_object_set_new(schema, "x-role", json_string(verb_role_name(p->role)));
    }
    return schema;
}

bool api_param_is_required(const struct verb_param *p)
{
    if (p->type == PARAM_SECRET && (p->use & PARAM_OPTION) == 0) {
        return true;
    }
    return ((p->use & PARAM_REQUIRED) != 0 && p->excludes == NULL) ||
           (p->type == PARAM_INPUT && slice_eq_str(slice_str(p->otherwise), "-"));
}

static void shown_members_add(const struct api_route *r, json_t *body)
{
    json_t *shown = api_schema_of_cells(r->shown);
    json_t *members = json_object_get(shown, "properties");
    for (void *it = json_object_iter(members); it != NULL; it = json_object_iter_next(members, it)) {
        json_t *member = json_object_iter_value(it);
        if (api_route_only_shows(r, json_object_iter_key(it))) {
            json_object_set_new(member, "readOnly", json_true());
            api_schema_add(body, json_object_iter_key(it), json_incref(member));
        }
    }
    json_decref(shown);
}

json_t *api_schema_of_body(const struct api_route *r)
{
    json_t *body = object_schema();
    json_t *required = json_array();
    json_object_set_new(body, "additionalProperties", json_false());
    for (const struct verb_param *p = r->def->params; p != NULL && p->name != NULL; p++) {
        if (p->type == PARAM_OUTPUT || api_route_has_in_path(r, p)) {
            continue;
        }
        json_t *member = api_schema_of_param(r->def, p);
        if ((p->use & PARAM_NULLABLE) != 0) {
            null_allow(member);
        }
        api_schema_add(body, verb_member_name(p), member);
        if (api_param_is_required(p) && strchr(verb_member_name(p), '.') == NULL) {
            json_array_append_new(required, json_string(verb_member_name(p)));
        }
    }
    if (json_array_size(required) > 0) {
        json_object_set(body, "required", required);
    }
    json_decref(required);
    if (json_object_size(json_object_get(body, "properties")) == 0) {
        json_decref(body);
        return NULL;
    }
    shown_members_add(r, body);
    return body;
}

/* --- cells --- */

static json_t *cell_schema(const struct verb_cell *cell)
{
    switch (cell->type) {
    case CELL_TEXT:
        return json_pack("{s:s}", "type", "string");
    case CELL_TEXTS:
        return array_schema(json_pack("{s:s}", "type", "string"));
    case CELL_NUMBERS:
        return array_schema(json_pack("{s:s, s:s}", "type", "integer", "format", "int64"));
    case CELL_BOOL:
        return json_pack("{s:s}", "type", "boolean");
    case CELL_TIME_MS:
        return json_pack("{s:s, s:s}", "type", "number", "format", "double");
    case CELL_LIST:
        return array_schema(api_schema_of_cells(cell->cells));
    case CELL_NUMBER:
    case CELL_BYTES:
    case CELL_TIME:
        break;
    }
    return json_pack("{s:s, s:s}", "type", "integer", "format", "int64");
}

/* A verb may leave any cell out, and give any without a value. */
json_t *api_schema_of_cells(const struct verb_cell *cells)
{
    static const char *const units[CELL_LIST + 1] = {[CELL_BYTES] = " The value is in bytes.",
                                                     [CELL_TIME] = " The value is Unix time in seconds.",
                                                     [CELL_TIME_MS] = " The value is Unix time in seconds."};
    json_t *object = object_schema();
    for (const struct verb_cell *cell = cells; cell != NULL && cell->name != NULL; cell++) {
        if (cell->only != 0 && (cell->only & (FORM_JSON | FORM_DATA)) == 0) {
            continue;
        }
        json_t *member = cell_schema(cell);
        if (!cell->optional && cell->type != CELL_LIST) {
            null_allow(member);
        }
        help_add(member, cell->help, units[cell->type]);
        api_schema_add(object, cell->name, member);
        if (cell->coded) {
            char name[64];
            snprintf(name, sizeof(name), "%s" VERB_CODED_SUFFIX, cell->name);
            api_schema_add(object, name, json_pack("{s:s}", "$ref", API_SCHEMA_CODED));
        }
    }
    return object;
}
