/* The HTTP API (README.md), as the protocol of listeners that all run on one event loop. */
#pragma once

#include "deploy/config/config.h"
#include "frontend/http/http_server.h"

struct api;
struct backend;
struct gateways;

/* What it points to outlives the struct api. */
struct api_config {
    const struct config *config;
    struct gateways *gateways;
    struct backend *backend; /* on these gateways, for calls that no verb makes */

    /* For verbs, as `config` and `config_is_remote` of struct verb_caller. Any thread. */
    enum err (*server_config)(const void *user, struct config *out, struct buf *why);
    bool server_is_remote;
    bool (*ready)(void *user);                  /* for /readyz */
    bool (*ready_without_majority)(void *user); /* for /readyz?exclude=majority */
    void *user;
};

/* The listener's user is the struct api. */
extern const struct http_server api_server;

/* Starts its threads. ERR_INVAL with the reason in why. */
MUST_CHECK enum err api_open(const struct api_config *cfg, struct api **out, struct buf *why);
/* When no connection is left. It waits for the jobs, so call gateways_cancel first. NULL is fine. */
void api_close(struct api *a);

/* Appends the OpenAPI document. It needs no server. */
MUST_CHECK enum err api_describe(struct buf *out, struct buf *why);
