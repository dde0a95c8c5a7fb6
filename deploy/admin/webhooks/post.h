/* Posts events to a webhook's URL. It blocks the thread, and follows no redirect. */
#pragma once

#include "proto/base/networks.h"
#include "frontend/net/dial.h"
#include "proto/base/phrase.h"
#include "proto/schema/webhook.pb-c.h"

/* What all webhooks of a process share. */
struct webhook_client {
    struct networks allowed;
    struct tls_client *tls;
    uint64_t timeout_ms;
    uint64_t retry_ms;
    uint64_t sender;     /* names the process in leases */
    const bool *stopped; /* atomic */
};

struct webhook_answer {
    uint32_t status;
    uint64_t retry_after_ms; /* 0 if the answer has no valid Retry-After field. */
};

/* OK with any final status; other errors have their reason in why. *io_dial is NULL, or the connection that an earlier
 * call has left for the same URL. The caller frees the last one. */
MUST_CHECK enum err webhook_post(const struct webhook_client *c, const Pb__Webhook *w, const Pb__WebhookEvent *event,
                                 struct dial **io_dial, struct webhook_answer *out, struct phrase_buf *why);
