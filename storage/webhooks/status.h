/* What follows from a webhook's rows at a given time: whether a sender has work, and whether somebody should look. */
#pragma once

#include "storage/webhooks/webhooks.h"

#define WEBHOOK_LEASE_MS_MAX (10 * 60 * 1000)

/* A lease that ends too far ahead was given by a leader whose clock was wrong. */
static inline bool webhook_is_leased(const Pb__Webhook *w, uint64_t now_ms)
{
    return w->lease_end_ms > now_ms && w->lease_end_ms - now_ms <= WEBHOOK_LEASE_MS_MAX;
}

/* A standby site in a drill has the first site's webhooks, and must not call them. */
MUST_CHECK enum err webhooks_are_stopped(const struct store *s, struct arena *arena, bool *out);
/* Those that are not removed, with `due` and `failing`, and without secrets; in the arena. */
MUST_CHECK enum err webhooks_status(const struct store *s, uint64_t now_ms, struct arena *arena, struct webhooks *out);
