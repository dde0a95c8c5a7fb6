/* One request for a verb. It has a copy of all that it needs, so that a job can outlast its connection. */
#pragma once

#include "deploy/admin/api/api_auth.h"
#include "deploy/admin/api/api_result.h"
#include "deploy/admin/api/api_state.h"

struct api_call {
    struct api_result result; /* first: the verb's caller has both as its `user` */
    struct api *api;
    struct buf bytes; /* of the request */
    struct api_request request;
    uint64_t work_bytes; /* about what its body takes once it is parsed */
    char client[INET6_ADDRSTRLEN];
    struct verb_caller caller;

    struct api_identity identity;
    enum err identified; /* as api_auth_identify has ended */
    struct api_params params;
    struct api_answer answer;
};

MUST_CHECK enum err api_call_new(struct api *a, const struct api_route *route, const struct http_request *r,
                                 const struct network_address *client, struct api_call **out);
/* Takes NULL, and leaves it. */
void api_call_drop(struct api_call **call);

/* These two block. */

/* Sets `identity` and `identified`. */
void api_call_identify(struct api_call *call, const struct http_request *r);
/* Sets `answer`. */
void api_call_run(struct api_call *call);

static inline struct api_call *api_call_of(const struct verb *v)
{
    return (struct api_call *)v->caller->user;
}
