/* One turn at a webhook: takes its lease, posts what is due for a short while, and reports. It blocks the thread. */
#pragma once

#include "deploy/admin/verbs/context/context.h"
#include "deploy/admin/webhooks/post.h"

/* out_more: the receiver takes events, and more may be due. ERR_LOCKED: another process has the lease. ERR_NOTFOUND:
 * the webhook was removed. After any error, events that were not reported are still due. */
MUST_CHECK enum err webhook_batch_run(struct verb *v, const struct webhook_client *c, uint64_t webhook, bool *out_more);
