/* What all requests share. */
#pragma once

#include "deploy/admin/api/api.h"
#include "deploy/admin/api/api_clients.h"
#include "deploy/admin/api/api_routes.h"

struct api {
    struct api_config cfg;
    char host[256]; /* for the audit log */
    struct api_routes routes;
    struct buf openapi;
    struct networks proxies;
    struct api_auth *auth;
    struct api_clients *clients; /* the event loop's */
    struct api_queue *queue;
    struct api_jobs *jobs;
};
