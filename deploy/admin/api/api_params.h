/* Takes a verb's arguments from a request's path, query and body. Pure. */
#pragma once

#include "deploy/admin/api/api_answer.h"
#include "deploy/admin/api/api_routes.h"
#include "deploy/admin/verbs/json/binding.h"

/* As they have come. */
struct api_request {
    const struct api_route *route;
    struct slice path;
    struct slice query;
    struct slice content_type;
    struct slice body;
};

struct api_params {
    struct verb_binding binding;
    /* The rows that the answer has of a list. */
    uint64_t skip;
    uint64_t limit;
};

/* What it gives lies in the arena. False: *out_problem says what is wrong. */
bool api_params_take(const struct api_request *r, struct arena *arena, struct api_params *out,
                     struct api_problem *out_problem);
