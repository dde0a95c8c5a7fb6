/* A request of the API up to its verb's run: the route, the arguments, and the checks of their values. The input is
 * "METHOD TARGET", a line end, and the body. Each answer must be JSON. The body of `apply` is also made into a plan,
 * and the link of `recovery check` is looked up, as far as that needs no storage. */
extern "C" {
#include "deploy/admin/api/api_auth.h"
#include "deploy/admin/api/api_brand.h"
#include "deploy/admin/api/api_recovery.h"
#include "deploy/admin/api/api_result.h"
#include "deploy/admin/verbs/apply/plan.h"
#include "deploy/admin/verbs/recovery/link.h"
#include "deploy/admin/verbs/verb.h"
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
        const struct verb_def *const *tables[] = {verbs_table, api_auth_verbs, api_brand_verbs, api_recovery_verbs};
        for (const auto *table : tables) {
            ASSERT(api_routes_add(&all, table, &why) == OK);
        }
    }
    return &all;
}

static const char present[] = R"({"tenant": "a", "limits": {"users": 2},
    "domains": [{"domain": "a.test", "default_quota_bytes": 5}, {"domain": "b.test", "alias_of": "a.test"}],
    "users": [{"user": "u@a.test", "quota_bytes": 5}, {"user": "v@a.test"}],
    "aliases": [{"alias": "u@a.test", "targets": ["x@y.test"], "forward": true}, {"alias": "@a.test", "targets": ["u@a.test"]}],
    "identities": [{"user": "u@a.test", "grants": ["@b.test"]}]})";
static struct slice document;

/* The plan ends at its first call to storage. Its limits are checked all the same. */
static enum err document_plan(struct verb *v)
{
    SCOPED(verb_plan_fini) struct verb_plan plan = {};
    plan.prune = verb_given(v, "prune");
    TRY(verb_state_parse(v, document, &plan.wanted));
    ASSERT(verb_state_parse(v, slice_str(present), &plan.present) == OK);
    ASSERT(verb_plan_make(v, &plan) != OK);
    for (size_t i = 0; i < plan.n_steps; i++) {
        SCOPED_ARENA(arena, 1024 * 1024);
        struct verb_binding b = {};
        b.def = verb_state_def(plan.steps[i].kind)->set;
        b.arena = &arena;
        ASSERT(verb_bind_json(&b, plan.steps[i].members) != ERR_INVAL || b.problem != nullptr);
    }
    plan.steps[0].present = nullptr; /* or its counts would be read */
    return verb_plan_check_limits(v, &plan);
}

static const struct verb_binding *members;

static enum err link_find(struct verb *v)
{
    struct slice text;
    struct verb_recovery_user user;
    const Pb__RecoveryLink *link;
    TRY(verb_binding_secret(members, v, &v->def->params[0], &text));
    const enum err e = verb_link_find(v, text, &user, &link);
    ASSERT(e != OK);
    return e;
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
    if (strcmp(def.name, "apply") == 0) {
        def.run = document_plan;
    } else if (strcmp(def.name, "recovery check") == 0) {
        members = b;
        def.run = link_find;
    }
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
    document = r.body;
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
