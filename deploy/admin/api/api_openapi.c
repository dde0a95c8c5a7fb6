#include "deploy/admin/api/api_openapi.h"

#include <stdio.h>

#include "deploy/admin/api/api_examples.h"
#include "deploy/admin/api/api_jobs.h"
#include "deploy/admin/api/api_schema.h"
#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/context/page.h"
#include "deploy/admin/verbs/context/param.h"
#include "deploy/admin/verbs/context/wording.h"
#include "frontend/http/http_json.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define NAME_BYTES 128

/* All that does not come from a descriptor. It is JSON with ' for ". */
static const char *const frame[] = {
    "{'openapi': '3.1.0',"
    " 'info': {'title': 'Pillarbox', 'version': '" PB_RELEASE
    "', 'description': 'This API manages the tenants, domains,"
    " users and cluster of a Pillarbox mail server. The x-role of an operation or a member is the least privileged role"
    " that may use it. Later versions of the API only add routes, members and error codes.'},"
    " 'servers': [{'url': '/'}],"
    " 'security': [{'token': []}, {'session': []}],"
    " 'paths': {},"
    " 'components': {"
    "  'securitySchemes': {"
    "   'token': {'type': 'http', 'scheme': 'bearer'},"
    "   'session': {'type': 'apiKey', 'in': 'cookie', 'name': '" API_AUTH_COOKIE "',"
    "    'description': 'Session cookie that POST /v1/login sets. A request that changes something must also have"
    " the header field " API_AUTH_CONSOLE_FIELD ", with any value.'}},"
    "  'parameters': {"
    "   'IfMatch': {'name': 'If-Match', 'in': 'header', 'schema': {'type': 'string'},"
    "    'description': 'Change the resource only if it still has this ETag.'},"
    "   'IfNoneMatch': {'name': 'If-None-Match', 'in': 'header', 'schema': {'type': 'string'},"
    "    'description': 'With the value *, the request only creates the resource, and fails if it already exists.'}},"
    "  'responses': {"
    "   'Problem': {"
    "    'description': 'The request failed. Responses with status 429 or 503 have a Retry-After header field.',"
    "    'content': {'" API_PROBLEM_TYPE "': {'schema': {'$ref': '#/components/schemas/Problem'},"
    "     'example': {'type': 'about:blank', 'title': 'Not Found', 'status': 404, 'code': 'not_found',"
    "      'detail': 'not found', 'detail_coded': {'code': 'not_visible', 'args': {}},"
    "      'field': 'address'}}}},"
    "   'Job': {'description': 'The request continues in the background as a job.',"
    "    'headers': {'Location': {'description': 'URL path at which the state of the job can be fetched.',"
    "     'schema': {'type': 'string'}}},"
    "    'content': {'" API_JSON_TYPE "': {'schema': {'$ref': '#/components/schemas/Job'},"
    "     'example': {'id': '5f0c2e7a9b1d4c38', 'state': 'running', 'progress': null}}}}},",
    "  'schemas': {"
    "   'Coded': {'type': 'object', 'required': ['code', 'args'],"
    "    'description': 'A message as data. A member NAME_coded accompanies the English text in NAME.', 'properties': {"
    "    'code': {'type': 'string', 'description': 'Identifies the message, and stays the same if it is reworded.'},"
    "    'args': {'type': 'object',"
    "     'description': 'The values in the message, by name. Each is a string, or a nested message of this form.'},"
    "    'subject': {'type': 'string', 'description': 'The name that precedes the message and a colon, if any.'},"
    "    'text': {'type': 'string', 'description': 'In a nested message: its part of the English text.'}}},"
    "   'Problem': {'type': 'object', 'required': ['type', 'title', 'status', 'code', 'detail'], 'properties': {"
    "    'type': {'type': 'string'}, 'title': {'type': 'string'}, 'status': {'type': 'integer'},"
    "    'code': {'type': 'string'},"
    "    'detail': {'type': 'string',"
    "     'description': 'Human-readable explanation of the error. The wording may change between versions.'},"
    "    'detail_coded': {'$ref': '" API_SCHEMA_CODED "'},"
    "    'field': {'type': 'string', 'description': 'Name of the request member or parameter that caused the error.'},"
    "    'warnings': {'type': 'array', 'items': {'type': 'string'}},"
    "    'warnings_coded': {'type': 'array', 'items': {'$ref': '" API_SCHEMA_CODED "'}},"
    "    'result': {'description': 'Partial result: what the operation found or did in spite of the error.'}}},"
    "   'Job': {'type': 'object', 'required': ['id', 'state'], 'properties': {"
    "    'id': {'type': 'string'}, 'state': {'type': 'string', 'enum': ['running', 'done', 'failed']},"
    "    'progress': {'type': ['object', 'null'], 'properties': {"
    "     'done': {'type': 'integer'}, 'total': {'type': 'integer',"
    "      'description': 'Total number of items that the job has to process. 0 means unknown.'},"
    "     'what': {'type': 'string'}, 'detail': {'type': 'string'}}},"
    "    'status': {'type': 'integer',"
    "     'description': 'HTTP status that the request would have returned if it had not become a job.'},"
    "    'result': {'description': 'Response body of the original request. Present only if the job is done.'},"
    "    'problem': {'$ref': '#/components/schemas/Problem'}}}}}}",
};

#define CODE_LINE(name, status, code, meaning) "\n- `" code "` (" #status "): " meaning
static const char codes_text[] =
    "Machine-readable error code, which stays the same across versions. Some operations return more specific codes "
    "than these, with the same HTTP status.\n" API_PROBLEM_LIST(CODE_LINE);

/* --- names --- */

/* Appends "user set" or "app-passwords" as "UserSet" or "AppPasswords". */
static void words_append(char name[NAME_BYTES], struct slice words)
{
    size_t n = strlen(name);
    bool first = true;
    for (size_t i = 0; i < words.n && n + 1 < NAME_BYTES; i++) {
        const uint8_t letter = ascii_lower(words.p[i]);
        const bool between = letter == ' ' || letter == '-';
        if (!between) {
            name[n++] = (char)(first ? ascii_upper(letter) : letter);
        }
        first = between;
    }
    name[n] = '\0';
}

/* "users" for /v1/users/{address} */
static struct slice route_group(const struct api_route *r)
{
    struct slice rest = slice_sub(r->path, strlen("/v1/"), r->path.n);
    return piece_cut(&rest, '/');
}

/* "userSet", "userSetPatch", "limitShowUsers" */
static json_t *operation_id(const struct api_route *r)
{
    char name[NAME_BYTES] = "";
    words_append(name, slice_str(r->def->name));
    if (r->second_path) {
        words_append(name, route_group(r));
    }
    if (r->second_method) {
        words_append(name, r->method);
    }
    name[0] = (char)ascii_lower((uint8_t)name[0]);
    return json_string(name);
}

static json_t *reference(const char *kind, const char *name)
{
    return json_pack("{s:s+++}", "$ref", "#/components/", kind, "/", name);
}

/* Puts the schema among the named ones, and refers to it. */
static json_t *schema_publish(json_t *schemas, const struct verb_def *def, const char *suffix, json_t *schema)
{
    char name[NAME_BYTES] = "";
    words_append(name, slice_str(def->name));
    words_append(name, slice_str(suffix));
    json_object_set_new(schemas, name, schema);
    return reference("schemas", name);
}

/* --- requests --- */

static void parameter_add(json_t *list, const struct api_route *r, struct slice name, const char *in,
                          const struct verb_param *p)
{
    const bool in_path = strcmp(in, "path") == 0;
    json_t *schema = api_schema_of_param(r->def, p);
    if (in_path && (p->use & PARAM_REPEATED) != 0) {
        json_object_set_new(schema, "type", json_string("string"));
        json_object_del(schema, "items");
    }
    json_array_append_new(list, json_pack("{s:s%, s:s, s:b, s:O, s:o}", "name", (const char *)name.p, name.n, "in", in,
                                          "required", in_path || api_param_is_required(p), "description",
                                          json_object_get(schema, "description"), "schema", schema));
}

static void query_parameters_add(json_t *list, const struct api_route *r)
{
    static const struct verb_param page[] = {VERB_PAGE_PARAMS};
    for (const struct verb_param *p = r->def->params; p != NULL && p->name != NULL; p++) {
        if (p->type != PARAM_SECRET && p->type != PARAM_INPUT && p->type != PARAM_OUTPUT &&
            !api_route_has_in_path(r, p)) {
            parameter_add(list, r, slice_str(verb_member_name(p)), "query", p);
        }
    }
    for (size_t i = 0; i < sizeof(page) / sizeof(page[0]) && api_route_is_paged_here(r); i++) {
        if (verb_member_find(r->def, page[i].name) == NULL) {
            parameter_add(list, r, slice_str(page[i].name), "query", &page[i]);
        }
    }
}

static json_t *parameters_describe(const struct api_route *r)
{
    json_t *list = json_array();
    for (struct slice rest = r->path; rest.n > 0;) {
        const struct slice segment = piece_cut(&rest, '/');
        const struct verb_param *p = api_route_placeholder(r, segment);
        if (p != NULL) {
            parameter_add(list, r, slice_sub(segment, 1, segment.n - 1), "path", p);
        }
    }
    if (!api_route_has_members(r)) {
        query_parameters_add(list, r);
    }
    if (api_route_is(r, "PUT") || api_route_is(r, "PATCH")) {
        json_array_append_new(list, reference("parameters", "IfMatch"));
    }
    if (api_route_is(r, "PUT")) {
        json_array_append_new(list, reference("parameters", "IfNoneMatch"));
    }
    return list;
}

static json_t *content_describe(const char *type, json_t *schema)
{
    return json_pack("{s:{s:o}}", type, "schema", schema);
}

/* NULL: it has none. */
static json_t *body_describe(const struct api_route *r)
{
    const struct verb_param *whole = verb_member_find(r->def, VERB_WHOLE_BODY);
    if (whole != NULL) {
        return json_pack(
            "{s:b, s:s, s:o}", "required", true, "description", whole->help, "content",
            content_describe(API_JSON_TYPE, json_pack("{s:s, s:b}", "type", "object", "additionalProperties", true)));
    }
    if (!api_route_has_members(r)) {
        return NULL;
    }
    json_t *schema = api_schema_of_body(r);
    if (schema == NULL) {
        return NULL;
    }
    const bool required = json_object_get(schema, "required") != NULL;
    return json_pack("{s:b, s:o}", "required", required, "content", content_describe(API_JSON_TYPE, schema));
}

/* --- answers --- */

static json_t *coded_list_schema(void)
{
    return json_pack("{s:s, s:{s:s}, s:s}", "type", "array", "items", "$ref", API_SCHEMA_CODED, "description",
                     "The code and arguments of each of those texts, in the same order.");
}

static json_t *texts_schema(const char *help)
{
    return json_pack("{s:s, s:{s:s}, s:s}", "type", "array", "items", "type", "string", "description", help);
}

/* As api_result.c makes it. */
static json_t *result_schema(json_t *schemas, const struct api_route *r)
{
    const struct verb_def *def = r->def;
    json_t *schema = api_schema_of_cells(def->fields);
    if (def->rows != NULL) {
        json_t *item = schema_publish(schemas, def, "item", api_schema_of_cells(def->rows));
        api_schema_add(schema, "items", json_pack("{s:s, s:o}", "type", "array", "items", item));
    }
    if (def->rows != NULL || verb_param_find(def, "after") != NULL) {
        api_schema_add(schema, "next",
                       json_pack("{s:[s, s], s:s}", "type", "string", "null", "description",
                                 "Value to pass as `after` to fetch the next page. Null on the last page."));
    }
    if (def->rows != NULL && def->fields == NULL) {
        json_object_set_new(schema, "required", json_pack("[s, s]", "items", "next"));
    }
    if ((def->traits & VERB_PARTIAL) != 0) {
        api_schema_add(schema, "incomplete",
                       json_pack("{s:s, s:s}", "type", "boolean", "description",
                                 "Present only if part of the storage did not respond. The result then omits the mail "
                                 "that is stored there."));
    }
    if (def->rows == NULL && def->fields == NULL) {
        api_schema_add(
            schema, "notes",
            texts_schema("Human-readable notes on what was done. Returned only to providers and operators."));
        api_schema_add(schema, "notes_coded", coded_list_schema());
    }
    if (!api_route_is(r, "GET")) {
        api_schema_add(schema, "warnings", texts_schema("Human-readable warnings about the request."));
        api_schema_add(schema, "warnings_coded", coded_list_schema());
    }
    return schema_publish(schemas, def, "result", schema);
}

static json_t *result_describe(json_t *schemas, const struct api_route *r)
{
    const char *type = r->def->media_type;
    if (r->def == &api_job_verb) {
        return content_describe(type, reference("schemas", "Job"));
    }
    if (type == NULL) {
        return content_describe(API_JSON_TYPE, result_schema(schemas, r));
    }
    if (strcmp(type, API_JSON_TYPE) == 0) {
        return content_describe(type, json_pack("{s:s, s:b}", "type", "object", "additionalProperties", true));
    }
    return content_describe(type, json_pack("{s:s}", "type", "string"));
}

static void response_add(json_t *all, const char *status, const char *help, json_t *content)
{
    json_object_set_new(all, status, json_pack("{s:s, s:o*}", "description", help, "content", content));
}

static json_t *responses_describe(json_t *schemas, const struct api_route *r)
{
    json_t *all = json_object();
    if (api_route_is(r, "DELETE")) {
        response_add(all, "204",
                     "The resource was deleted. If removed users have left outgoing mail in the queue, the header "
                     "`X-Pillarbox-Queued-Recipients` has the number of its recipients. The header "
                     "`X-Pillarbox-Affected-Tokens` has the IDs of up to 50 tokens that stop working.",
                     NULL);
        if (verb_param_find(r->def, "dry_run") != NULL) {
            response_add(all, "200", "The result of a dry run.", result_describe(schemas, r));
        }
    } else {
        response_add(all, "200", "The request succeeded.", result_describe(schemas, r));
    }
    if (api_route_is(r, "PUT") || api_route_is(r, "POST")) {
        response_add(all, "201", "A new resource was created.", result_describe(schemas, r));
    }
    if ((r->def->traits & VERB_LONG) != 0) {
        json_object_set_new(all, "202", reference("responses", "Job"));
    }
    json_object_set_new(all, "4XX", reference("responses", "Problem"));
    json_object_set_new(all, "5XX", reference("responses", "Problem"));
    return all;
}

/* --- the document --- */

static json_t *operation_describe(json_t *schemas, const struct api_route *r)
{
    const struct slice group = route_group(r);
    const char *role = verb_role_name(r->def->role);
    char worded[VERB_WORDING_BYTES];
    const char *summary =
        verb_wording_for_api(r->def, r->def->summary != NULL ? r->def->summary : r->def->help, worded);
    json_t *operation =
        json_pack("{s:o, s:s, s:s++, s:[s%], s:s, s:s, s:o, s:o*, s:o}", "operationId", operation_id(r), "summary",
                  summary, "description", "Minimum role required: ", role, ".", "tags", (const char *)group.p, group.n,
                  "x-role", role, "x-verb", r->def->name, "parameters", parameters_describe(r), "requestBody",
                  body_describe(r), "responses", responses_describe(schemas, r));
    if (r->def->role == ROLE_ANYONE) {
        json_object_set_new(operation, "security", json_array());
    }
    return operation;
}

static enum err operation_add(json_t *paths, json_t *schemas, const struct api_route *r)
{
    char path[NAME_BYTES];
    char method[NAME_BYTES] = "";
    snprintf(path, sizeof(path), "%.*s", (int)r->path.n, (const char *)r->path.p);
    for (size_t i = 0; i < r->method.n; i++) {
        method[i] = (char)ascii_lower(r->method.p[i]);
    }
    if (json_object_get(paths, path) == NULL) {
        json_object_set_new(paths, path, json_object());
    }
    if (json_object_set_new(json_object_get(paths, path), method, operation_describe(schemas, r)) != 0) {
        return ERR_NOMEM;
    }
    return OK;
}

static json_t *frame_parse(void)
{
    SCOPED_BUF(text, API_ANSWER_BYTES_MAX);
    for (size_t i = 0; i < sizeof(frame) / sizeof(frame[0]); i++) {
        for (const char *p = frame[i]; *p != '\0'; p++) {
            if (buf_append_u8(&text, *p == '\'' ? '"' : (uint8_t)*p) != OK) {
                return NULL;
            }
        }
    }
    return http_json_parse(buf_slice(&text), 0);
}

static int dump_append(const char *bytes, size_t n, void *out)
{
    return -(buf_append(out, bytes, n) != OK);
}

enum err api_openapi_write(const struct api_routes *routes, const char *path, struct buf *out)
{
    SCOPED_JSON(document) = frame_parse();
    json_t *schemas = json_object_get(json_object_get(document, "components"), "schemas");
    api_schema_add(json_object_get(schemas, "Problem"), "code",
                   json_pack("{s:s, s:s}", "type", "string", "description", codes_text));
    for (size_t i = 0; i < routes->n; i++) {
        TRY(operation_add(json_object_get(document, "paths"), schemas, &routes->list[i]));
    }
    if (path[0] != '\0' && json_object_set_new(document, "servers", json_pack("[{s:s}]", "url", path)) != 0) {
        return ERR_NOMEM;
    }
    TRY(api_examples_add(json_object_get(document, "paths")));
    if (json_dump_callback(document, dump_append, out, JSON_COMPACT | JSON_REAL_PRECISION(15)) != 0) {
        return ERR_NOMEM;
    }
    return buf_append_u8(out, '\n');
}
