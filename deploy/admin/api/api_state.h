/* What all requests share. */
#pragma once

#include "deploy/admin/api/api.h"
#include "deploy/admin/api/api_clients.h"
#include "deploy/admin/api/api_routes.h"
#include "deploy/admin/verbs/tokens/console_url.h"

struct api {
    struct api_config cfg;
    char host[256];                /* for the audit log */
    char path[CONSOLE_PATH_BYTES]; /* of api.url */
    struct api_routes routes;
    struct buf openapi;
    struct networks proxies;
    struct api_auth *auth;
    struct api_clients *clients; /* the event loop's */
    struct reply_cache *brands;
    struct api_queue *queue;
    struct api_jobs *jobs;
    struct api_resets *resets;
};
