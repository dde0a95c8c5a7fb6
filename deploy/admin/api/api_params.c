#include "deploy/admin/api/api_params.h"

#include "deploy/admin/verbs/context/page.h"
#include "deploy/admin/verbs/import/workbook.h"
#include "frontend/http/http_json.h"
#include "frontend/http/http_request.h"
#include "proto/base/bom.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/domain_name.h"

/* e: as decoding has ended. */
static enum err escape_check(struct verb_binding *b, const char *field, enum err e)
{
    if (e == ERR_INVAL) {
        return verb_bind_fail(
            b, field, PHRASE("request.percent", "a % must be followed by two hex digits, and must not encode NUL"));
    }
    return e;
}

static enum err path_bind(const struct api_request *r, struct verb_binding *b)
{
    struct slice path = r->path;
    for (struct slice pattern = r->route->path; pattern.n > 0;) {
        struct slice wanted;
        const struct slice segment = api_route_segment_cut(r->route, &pattern, &path, &wanted);
        const struct verb_param *p = api_route_placeholder(r->route, wanted);
        SCOPED_BUF(value, HTTP_HEAD_BYTES_MAX);
        if (p == NULL) {
            continue;
        }
        TRY(escape_check(b, verb_member_name(p), http_percent_decode(segment, &value)));
        TRY(verb_bind_text(b, p, buf_slice(&value)));
    }
    return OK;
}

/* --- the query --- */

static enum err unknown_fail(struct verb_binding *b, const char *name, const struct phrase *problem)
{
    b->unknown = true;
    return verb_bind_fail(b, name, problem);
}

/* The cursor is the number of rows before the page. */
static enum err page_bind(struct api_params *params, const char *name, struct slice value)
{
    if (strcmp(name, "after") == 0) {
        if (value.n > 0 && slice_u64(value, &params->skip) != OK) {
            return verb_bind_fail(&params->binding, name,
                                  PHRASE("page.bad_next", "the value must be the `next` member of the previous page"));
        }
        return OK;
    }
    if (slice_u64(value, &params->limit) != OK || params->limit == 0 || params->limit > VERB_PAGE_ROWS_MAX) {
        return verb_bind_fail(&params->binding, name,
                              PHRASE("page.bad_limit", "the value must be a number from 1 to 1000"));
    }
    return OK;
}

static enum err pair_bind(const struct api_route *route, struct api_params *params, const char *name,
                          struct slice value)
{
    struct verb_binding *b = &params->binding;
    const struct verb_param *p = verb_member_find(route->def, name);
    if (api_route_has_members(route)) {
        return unknown_fail(b, name,
                            PHRASE("request.misplaced_parameter",
                                   "this route expects its parameters in the request body, not in the query"));
    }
    if (p == NULL && api_route_is_paged_here(route) && (strcmp(name, "after") == 0 || strcmp(name, "limit") == 0)) {
        return page_bind(params, name, value);
    }
    if (p == NULL || p->type == PARAM_SECRET || p->type == PARAM_INPUT || api_route_has_in_path(route, p)) {
        return unknown_fail(b, name, PHRASE("request.unknown_parameter", "there is no such query parameter"));
    }
    return verb_bind_text(b, p, value);
}

static enum err query_bind(const struct api_request *r, struct api_params *params)
{
    SCOPED_BUF(name, HTTP_HEAD_BYTES_MAX);
    SCOPED_BUF(value, HTTP_HEAD_BYTES_MAX);
    struct slice rest = r->query;
    for (;;) {
        enum err e = http_query_next(&rest, &name, &value);
        if (e == ERR_NOTFOUND) {
            return OK;
        }
        TRY(escape_check(&params->binding, NULL, e));
        const char *copy = arena_slice_str(params->binding.arena, buf_slice(&name));
        TRY_ALLOC(copy);
        TRY(pair_bind(r->route, params, copy, buf_slice(&value)));
    }
}

/* --- the body --- */

/* A form of another site cannot send these. */
static bool type_is_json(struct slice content_type)
{
    const struct slice type = piece_take(&content_type, ';');
    return slice_ieq_str(type, API_JSON_TYPE) || slice_ieq_str(type, "application/merge-patch+json");
}

/* Results have a domain as it is stored, and the path may spell it otherwise. */
static bool repeats_domain(const struct verb_binding *b, const char *member, const json_t *value)
{
    const struct verb_param *p = verb_member_find(b->def, member);
    struct slice in_path;
    struct slice in_body;
    return p != NULL && p->type == PARAM_DOMAIN && json_is_string(value) && b->values[p - b->def->params].n > 0 &&
           domain_name_parse(b->arena, b->values[p - b->def->params], DOMAIN_DNS, &in_path) == OK &&
           domain_name_parse(b->arena, slice_str(json_string_value(value)), DOMAIN_DNS, &in_body) == OK &&
           slice_eq(in_path, in_body);
}

/* A client may PUT what it has got from a GET. */
static void shown_members_drop(const struct api_route *route, const struct verb_binding *b, json_t *object)
{
    for (void *it = json_object_iter(object), *next; it != NULL; it = next) {
        const char *member = json_object_iter_key(it);
        next = json_object_iter_next(object, it);
        if (api_route_only_shows(route, member) || repeats_domain(b, member, json_object_iter_value(it))) {
            json_object_del(object, member);
        }
    }
}

static enum err body_refuse(const struct api_request *r, struct verb_binding *b, enum err e)
{
    const struct phrase *advice = verb_workbook_advice(b->def, r->body);
    if (advice == NULL) {
        return e;
    }
    return verb_bind_fail(b, "file", advice);
}

/* ERR_UNSUPPORTED: it has another type. ERR_PROTOCOL: it is no JSON object. */
static enum err body_bind(const struct api_request *r, struct verb_binding *b)
{
    const struct verb_param *whole = verb_member_find(r->route->def, VERB_WHOLE_BODY);
    if (r->body.n == 0) {
        return OK;
    }
    if (whole != NULL) {
        return verb_bind_text(b, whole, r->body);
    }
    if (!api_route_has_members(r->route)) {
        return verb_bind_fail(
            b, NULL, PHRASE("request.no_body", "this route accepts no body; pass its parameters in the query"));
    }
    if (!type_is_json(r->content_type)) {
        return body_refuse(r, b, ERR_UNSUPPORTED);
    }
    SCOPED_JSON(object) = http_json_parse(bom_skip(r->body), JSON_REJECT_DUPLICATES);
    if (object == NULL) {
        return body_refuse(r, b, ERR_HERE(ERR_PROTOCOL));
    }
    shown_members_drop(r->route, b, object);
    return verb_bind_json(b, object);
}

static enum err request_bind(const struct api_request *r, struct api_params *params)
{
    TRY(path_bind(r, &params->binding));
    TRY(query_bind(r, params));
    return body_bind(r, &params->binding);
}

static struct api_problem binding_problem(const struct verb_binding *b, enum err e)
{
    struct api_problem p = api_problem_of_error(e);
    if (e == ERR_UNSUPPORTED) {
        p = api_problem_of(API_MEDIA_TYPE);
    } else if (e == ERR_PROTOCOL) {
        p = api_problem_of(API_MALFORMED);
        p.detail = PHRASE("request.bad_json",
                          "the body must be one JSON object in UTF-8, without NUL characters or duplicate members");
    } else if (e == ERR_INVAL) {
        p = api_problem_of(b->unknown ? API_UNKNOWN_MEMBER : API_INVALID);
        p.detail = b->problem;
        p.field = b->field;
    }
    return p;
}

bool api_params_take(const struct api_request *r, struct arena *arena, struct api_params *out,
                     struct api_problem *out_problem)
{
    *out = (struct api_params){.binding = {.def = r->route->def, .arena = arena}, .limit = UINT64_MAX};
    if (api_route_is_paged_here(r->route)) {
        out->limit = VERB_PAGE_ROWS;
    }
    enum err e = request_bind(r, out);
    if (e != OK) {
        *out_problem = binding_problem(&out->binding, e);
        return false;
    }
    return true;
}
