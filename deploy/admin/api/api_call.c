#include "deploy/admin/api/api_call.h"

#include "deploy/admin/verbs/context/resource.h"
#include "deploy/admin/verbs/verb.h"
#include "frontend/http/http_field.h"
#include "proto/base/json_outline.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define ARGS_BYTES_MAX (64 * 1024 * 1024) /* a body of empty strings takes twenty times its size */
#define FILE_FACTOR 16                    /* a file within a string grows so much when its lines are read */

/* --- what a verb asks for --- */

static enum err member_secret(struct verb *v, const struct verb_param *p, struct slice *out)
{
    return verb_binding_secret(&api_call_of(v)->params.binding, v, p, out);
}

static enum err member_read(struct verb *v, const char *name, struct buf *out, struct buf *why)
{
    (void)why;
    return verb_binding_read(&api_call_of(v)->params.binding, v, name, out);
}

/* A file that cannot be read is not the client's fault. */
static enum err server_config_give(struct verb *v, struct config *out, struct buf *why)
{
    const struct api_config *cfg = &api_call_of(v)->api->cfg;
    if (cfg->server_config(cfg->user, out, why) != OK) {
        return ERR_HERE(ERR_IO);
    }
    return OK;
}

/* A condition that the verb has not looked at must not pass for one that holds. */
static enum err condition_require(struct verb *v)
{
    if (v->precondition_checked) {
        return OK;
    }
    verb_code(v, api_problem_of(API_PRECONDITION).code);
    return verb_fail(v, ERR_STALE, NULL,
                     CODED("request.no_preconditions", "this route does not support If-Match or If-None-Match"));
}

/* --- life --- */

enum { PART_PATH, PART_QUERY, PART_TYPE, PART_BODY, PART_IF_MATCH, PART_IF_NONE_MATCH, PARTS };

/* Each part gets a NUL behind it. */
static enum err parts_copy(struct buf *bytes, struct slice parts[PARTS])
{
    for (size_t i = 0; i < PARTS; i++) {
        TRY(buf_append_slice(bytes, parts[i]));
        TRY(buf_append_u8(bytes, '\0'));
    }
    const uint8_t *at = buf_slice(bytes).p;
    for (size_t i = 0; i < PARTS; i++) {
        parts[i].p = at;
        at += parts[i].n + 1;
    }
    return OK;
}

static void condition_take(struct api_call *call, struct slice field, const char **out)
{
    if (field.n > 0 && !api_route_is(call->request.route, "GET")) {
        *out = (const char *)field.p;
        call->caller.before_write = condition_require;
    }
}

static enum err request_copy(struct api_call *call, const struct api_route *route, const struct http_request *r)
{
    struct slice parts[PARTS] = {r->path,
                                 r->query,
                                 http_request_field(r, "Content-Type"),
                                 buf_slice(&r->body),
                                 http_request_field(r, "If-Match"),
                                 http_request_field(r, "If-None-Match")};
    TRY(parts_copy(&call->bytes, parts));
    call->request =
        (struct api_request){route, parts[PART_PATH], parts[PART_QUERY], parts[PART_TYPE], parts[PART_BODY]};
    call->work_bytes = u64_max(json_outline_of(parts[PART_BODY]).tree_bytes, FILE_FACTOR * parts[PART_BODY].n);
    condition_take(call, parts[PART_IF_MATCH], &call->caller.if_match);
    condition_take(call, parts[PART_IF_NONE_MATCH], &call->caller.if_none_match);
    if (api_route_is(route, "PUT")) {
        call->caller.write_mode = WRITE_REPLACE;
    } else if (api_route_is(route, "PATCH")) {
        call->caller.write_mode = WRITE_PATCH;
    }
    return OK;
}

enum err api_call_new(struct api *a, const struct api_route *route, const struct http_request *r,
                      const struct network_address *client, struct api_call **out)
{
    SCOPED(api_call_drop) struct api_call *call = mem_zalloc(sizeof(*call));
    TRY_ALLOC(call);
    call->api = a;
    api_result_init(&call->result);
    api_answer_init(&call->answer);
    buf_init(&call->bytes, ARGS_BYTES_MAX);
    call->identity.principal.role = ROLE_ANYONE;
    call->caller = (struct verb_caller){.sink = &api_result_sink,
                                        .form = FORM_DATA,
                                        .user = call,
                                        .login = "",
                                        .host = a->host,
                                        .principal = &call->identity.principal,
                                        .client_address = network_address_text(client, call->client),
                                        .secret = member_secret,
                                        .read = member_read,
                                        .config = server_config_give,
                                        .config_is_remote = a->cfg.server_is_remote};
    TRY(request_copy(call, route, r));
    *out = call;
    call = NULL;
    return OK;
}

void api_call_drop(struct api_call **call)
{
    struct api_call *c = *call;
    if (c != NULL) {
        api_identity_fini(&c->identity);
        api_result_fini(&c->result);
        api_answer_fini(&c->answer);
        buf_wipe(&c->bytes);
        mem_free(c);
        *call = NULL;
    }
}

/* --- on a thread --- */

static enum err sender_identify(struct api_call *call, const struct http_request *r)
{
    struct slice fields = r->fields;
    struct slice value;
    const struct api_auth_request request = {
        .authorization = http_request_field(r, "Authorization"),
        .cookie = http_request_field(r, "Cookie"),
        .origin = http_request_field(r, "Origin"),
        .has_console_field = http_field_next(&fields, API_AUTH_CONSOLE_FIELD, &value),
        .changes = !api_route_is(call->request.route, "GET"),
        .without_majority = (call->request.route->def->traits & VERB_WITHOUT_MAJORITY) != 0,
        .client_address = call->client};
    SCOPED(verb_close) struct verb v = {.gateways = call->api->cfg.gateways};
    TRY(verb_open(&v, &call->caller, ""));
    return api_auth_identify(call->api->auth, &v, &request, &call->identity);
}

void api_call_identify(struct api_call *call, const struct http_request *r)
{
    call->identified = sender_identify(call, r);
    if (call->identity.login != NULL) {
        call->caller.login = call->identity.login;
    }
}

static bool arguments_have_dry_run(const struct verb_binding *b)
{
    for (size_t i = 0; i < b->n_args; i++) {
        if (strcmp(b->args[i].name, "dry_run") == 0) {
            return true;
        }
    }
    return false;
}

static void arguments_run(struct api_call *call)
{
    const struct api_route *route = call->request.route;
    SCOPED(verb_close) struct verb v = {.gateways = call->api->cfg.gateways};
    if (verb_open(&v, &call->caller, route->def->name) != OK) {
        api_answer_fail(&call->answer, API_UNAVAILABLE, phrase_of_error(ERR_NOMEM));
        return;
    }
    call->result.skip = call->params.skip;
    call->result.limit = call->params.limit;
    call->result.is_dry_run = arguments_have_dry_run(&call->params.binding);
    const enum verb_outcome outcome = verb_run(&v, route->def, call->params.binding.args, call->params.binding.n_args);
    api_result_answer(&call->result, route, &v, outcome, &call->answer);
    if (call->answer.status >= 500) {
        log_warn("api.failed", "an API request failed", LOG_STR("verb", route->def->name),
                 LOG_STR("login", call->caller.login), LOG_STR("why", phrase_text(phrase_in(&call->result.detail))),
                 LOG_ERR(call->result.json.error != OK ? call->result.json.error : v.reported));
    }
}

void api_call_run(struct api_call *call)
{
    struct api_problem problem;
    SCOPED_ARENA(arena, ARGS_BYTES_MAX);
    if (api_params_take(&call->request, &arena, &call->params, &problem)) {
        arguments_run(call);
    } else {
        api_answer_problem(&call->answer, problem);
    }
}
