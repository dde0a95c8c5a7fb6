/* The routes, as the descriptors name them: "PUT|PATCH /v1/users/{address}", and further ones behind ", ". Pure. */
#pragma once

#include "deploy/admin/verbs/context/def.h"
#include "proto/base/buf.h"

#define API_ROUTES_MAX 512

/* One method at one path. */
struct api_route {
    const struct verb_def *def;
    struct slice method;
    struct slice path;  /* with its placeholders */
    bool second_method; /* of its path: the PATCH of "PUT|PATCH" */
    bool second_path;   /* of its verb */
    /* The last placeholder takes the rest of the path, because some gateways decode %2F. This is false if other routes
     * continue this one's path. */
    bool takes_rest;

    const struct verb_cell *shown; /* of a PUT: the fields that the GET of its path gives; may be NULL */
};

struct api_routes {
    struct api_route list[API_ROUTES_MAX];
    size_t n;
};

/* Adds the routes of a table that ends with NULL. ERR_INVAL with the reason: a descriptor is wrong. */
MUST_CHECK enum err api_routes_add(struct api_routes *all, const struct verb_def *const *table, struct buf *why);
/* Removes the next segment from both the route's pattern and a request's path, and returns that of the path. */
struct slice api_route_segment_cut(const struct api_route *r, struct slice *io_pattern, struct slice *io_path,
                                   struct slice *out_wanted);
/* A fixed segment goes before a placeholder. NULL: there is none. */
const struct api_route *api_routes_find(const struct api_routes *all, struct slice method, struct slice path);
/* Appends the value of an Allow field, which is empty if no route has the path. */
MUST_CHECK enum err api_routes_allow(const struct api_routes *all, struct slice path, struct buf *out);

static inline bool api_route_is(const struct api_route *r, const char *method)
{
    return slice_eq_str(r->method, method);
}
/* The parameter that a segment of its path stands for; NULL: the segment is fixed. */
const struct verb_param *api_route_placeholder(const struct api_route *r, struct slice segment);
bool api_route_has_in_path(const struct api_route *r, const struct verb_param *p);
/* Whether the other parameters are members of a body, and not in the query. */
bool api_route_has_members(const struct api_route *r);
/* Whether this member of a body is among `shown`, and nothing in it can be set. The PUT ignores it. */
bool api_route_only_shows(const struct api_route *r, const char *member);
/* Whether the API cuts its list into pages, since the verb does not. */
bool api_route_is_paged_here(const struct api_route *r);
