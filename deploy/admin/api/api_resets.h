/* Runs `recovery send` for strangers, on a thread of its own. Their requests are answered before anything is looked up,
 * so neither an answer nor its time tells who exists. A request that waits here is lost if the process dies. */
#pragma once

#include "deploy/admin/api/api_state.h"

/* The struct api outlives it. */
MUST_CHECK enum err api_resets_open(const struct api *a, struct api_resets **out);
/* Runs what waits. NULL is fine. */
void api_resets_close(struct api_resets *r);

/* Any thread. client: an IP address. ERR_THROTTLED: it has asked too often, or too many requests wait. ERR_NOMEM. */
MUST_CHECK enum err api_resets_add(struct api_resets *r, const char *client, const char *address, const char *language);
