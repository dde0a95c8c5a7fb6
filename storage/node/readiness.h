/* Whether the next node may stop (deploy/docs/CLUSTER.md, Readiness). A thread asks the leaders of this node's shards
 * about their groups, with a method that older programs have too, and checks the answers by ready_rules.h. The node
 * becomes ready when all has been well for a moment, and stays so until a fault has lasted longer than an election or a
 * busy spell. */
#pragma once

#include "storage/node/requests/facts.h"

struct readiness;

/* The facts are copied. */
MUST_CHECK enum err readiness_open(const struct facts *own, struct readiness **out);
/* Waits for the call that is on its way. NULL is fine. */
void readiness_close(struct readiness *r);

/* --- any thread --- */

/* Whether every shard has a leader: this node, or one that it knows of. */
bool readiness_has_leaders(const struct cluster *c);
/* Whether some member has no pod any more, so that no disruption budget counts it as missing. */
void readiness_set_scaled_away(struct readiness *r, bool any);
/* If it is not, a line for each reason is appended to why. */
bool readiness_is_ready(struct readiness *r, struct buf *why);
