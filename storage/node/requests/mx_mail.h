/* This module limits the mail that MX frontends put into the outgoing queue. Each message must be justified by a
 * forward or a user's rule (mx_rules.h), and counts against the rate limits limits.mx_*. The DSNs that relays
 * generate for such mail are limited too.
 *
 * Guarantees: Before a request is refused for a rule or a limit, the deduplication records are checked, so a retry
 * of a request that was already applied gets its original answer.
 *
 * Threads: Any thread may submit requests. Four pb-mx-mail threads run the checks, which can block on calls to other
 * nodes. At most 256 requests wait for them.
 *
 * Failures: A request is refused with ERR_STALE if no rule justifies its mail, ERR_THROTTLED if it exceeds a limit,
 * ERR_UNAVAILABLE if a shard cannot be asked, and ERR_OVERLOAD if too many are waiting. Each node counts in memory
 * for the shards that it leads, so the counts are lost at a restart and do not move to a new leader. */
#pragma once

#include "storage/node/local/node_config.h"
#include "storage/node/requests/linear.h"
#include "storage/node/requests/propose.h"

struct mx_mail;

MUST_CHECK enum err mx_mail_open(const struct cluster *c, const struct mx_config *cfg, struct proposer *proposer,
                                 struct linear *linear, struct mx_mail **out);
/* Processes the requests that are still waiting, joins the threads, and frees `x`, which may be NULL. */
void mx_mail_close(struct mx_mail *x);

/* Takes ownership of a request with which an MX frontend wants to queue outgoing mail. callers_allow must already
 * have accepted the request. It is proposed if a forward or a user's rule justifies the mail and the rate limits
 * allow it, and is refused otherwise. Any thread may call it. */
void mx_mail_take(struct mx_mail *x, struct rpc_request *r);
/* Counts the request against the DSN limit if it would queue a DSN about mail from an MX frontend, and ignores all
 * other requests. Returns ERR_THROTTLED if the limit is exceeded. Any thread may call it. */
MUST_CHECK enum err mx_mail_count_dsn(struct mx_mail *x, const struct rpc_request *r);
