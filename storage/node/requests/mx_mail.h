/* Bounds what MX frontends put into the queue: each mail needs a forward or a rule that asks for it (mx_rules.h), and
 * counts against the keys limits.mx_*. So do the DSNs that relays write about their mail. A node counts in its memory,
 * for the shards that it leads. */
#pragma once

#include "storage/node/local/node_config.h"
#include "storage/node/requests/linear.h"
#include "storage/node/requests/propose.h"

struct mx_mail;

MUST_CHECK enum err mx_mail_open(const struct cluster *c, const struct mx_config *cfg, struct proposer *proposer,
                                 struct linear *linear, struct mx_mail **out);
/* Hands on the requests that wait. NULL is fine. */
void mx_mail_close(struct mx_mail *x);

/* Takes a granted request of an MX frontend that would queue mail, and proposes or refuses it. Any thread. */
void mx_mail_take(struct mx_mail *x, struct rpc_request *r);
/* For any other request. ERR_THROTTLED: it would queue a DSN beyond the limit. Any thread. */
MUST_CHECK enum err mx_mail_count_dsn(struct mx_mail *x, const struct rpc_request *r);
