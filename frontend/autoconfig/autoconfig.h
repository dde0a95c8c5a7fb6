/* The listener that gives mail programs their settings, and other servers the MTA-STS policy (RFC 8461, 3.3). It needs
 * no login. An answer depends on the domain alone, so it does not tell who has an account. */
#pragma once

#include "frontend/autoconfig/autoconfig_document.h"
#include "frontend/backend/backend.h"
#include "frontend/http/http_server.h"

/* The names in each domain at which it is looked for, the most important first. */
#define AUTOCONFIG_LABELS "mta-sts, autoconfig, autodiscover"

/* The listener's user. Both callbacks run on a fiber of any loop. */
struct autoconfig {
    struct backend *backend;
    /* The texts lie in the arena, or outlive the listener. */
    enum err (*settings)(void *user, struct arena *arena, struct autoconfig_settings *out);
    /* Answers for all other paths. */
    enum err (*other)(void *user, struct http_exchange *x);
    void *user;
};

extern const struct http_server autoconfig_server;
