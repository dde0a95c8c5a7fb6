/* Brands for the console's pages (deploy/docs/operating/branding.md). Strangers may read the cluster's, and a tenant's
 * by its key alone. Those answers are cached, so that they are cheap, and are there during an outage. */
#pragma once

#include "deploy/admin/api/api_answer.h"
#include "deploy/admin/api/api_routes.h"
#include "frontend/backend/reply_cache.h"
#include "frontend/http/http_server.h"

#define API_BRAND_CACHE_BYTES (8 * 1024 * 1024)

/* Ends with NULL. */
extern const struct verb_def *const api_brand_verbs[];

/* Whether the route's answers are the same for everybody. The next three functions are for such a route. */
bool api_brand_is_public(const struct api_route *route);
/* False: the cache has no fresh answer, so the verb must run. */
bool api_brand_recall(struct reply_cache *cache, const struct http_request *r, struct api_answer *out);
/* Keeps the verb's answer. If that is a temporary failure, the last good one takes its place. */
void api_brand_keep(struct reply_cache *cache, const struct http_request *r, struct api_answer *io);
/* Gives a good answer its type, and lets browsers keep a logo. */
MUST_CHECK enum err api_brand_finish(struct http_exchange *x, struct api_answer *io);
