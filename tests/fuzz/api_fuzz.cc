/* A request of the API up to its verb's run: the route, the arguments, and the checks of their values. The input is
 * "METHOD TARGET", a line end, and the body. Each answer must be JSON. */
extern "C" {
#include "deploy/program/api/api_auth.h"
#include "deploy/program/api/api_result.h"
#include "deploy/program/verbs/verb.h"
#include "frontend/http/http_json.h"
#include "proto/base/assert.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
}

static const struct api_routes *routes_get()
{
    static struct api_routes all;
    if (all.n == 0) {
        SCOPED_BUF(why, 1024);
        ASSERT(api_routes_add(&all, verbs_table, &why) == OK && api_routes_add(&all, api_auth_verbs, &why) == OK);
    }
    return &all;
}

/* Some checks call storage, where there is no socket. */
static void values_check(const struct api_route *route, const struct verb_binding *b, struct api_answer *out)
{
    struct api_result result;
    struct verb_caller caller = {};
    struct verb_def def = *route->def;
    SCOPED(verb_close) struct verb v = {};
    caller.sink = &api_result_sink;
    caller.form = FORM_DATA;
    caller.user = &result;
    def.run = [](struct verb *) { return OK; };
    def.media_type = nullptr;
    v.url = "ipc://";
    api_result_init(&result);
    ASSERT(verb_open(&v, &caller, def.name) == OK);
    api_result_answer(&result, route, &v, verb_run(&v, &def, b->args, b->n_args), out);
    api_result_fini(&result);
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct api_request r = {};
    r.body = slice_make(data, size);
    r.query = piece_cut(&r.body, '\n');
    const struct slice method = piece_cut(&r.query, ' ');
    r.path = piece_cut(&r.query, '?');
    r.content_type = slice_str(API_JSON_TYPE);
    r.route = api_routes_find(routes_get(), method, r.path);
    if (r.route == nullptr) {
        return 0;
    }
    struct api_params params;
    struct api_problem problem;
    SCOPED_ARENA(arena, 1024 * 1024);
    SCOPED(api_answer_fini) struct api_answer answer = {};
    api_answer_init(&answer);
    if (api_params_take(&r, &arena, &params, &problem)) {
        values_check(r.route, &params.binding, &answer);
    } else {
        api_answer_problem(&answer, problem);
    }
    SCOPED_JSON(json) = http_json_parse(buf_slice(&answer.body), JSON_REJECT_DUPLICATES);
    ASSERT(json != nullptr || answer.status == 204);
    return 0;
}
