/* Whether a shard would lose its majority if this pod ended, together with the others that Kubernetes stops.
 *
 * A hook sets its own mark (storage/node/local/stop_mark.h) before it asks the other members for theirs, and a member
 * that does not answer counts as gone. So of two hooks that decide at the same moment, at least one counts the other.
 */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "deploy/config/config.h"

struct stop_request {
    const struct config *cfg;
    uint32_t ordinal; /* of this pod */
    uint32_t pods;    /* the StatefulSet's scale, as far as it is known */
    bool restarts;    /* another pod will take its place */
    bool in_turn;     /* the stopping pods below it wait for it, and do not count as gone */
};

enum stop_cost {
    STOP_FREE,
    STOP_LEADERLESS, /* nothing among the shards that have a leader, but some have none */
    STOP_UNKNOWN,    /* this pod's node or a leader does not answer */
    STOP_MAJORITY,
};

struct stop_check {
    enum stop_cost cost;
    uint32_t shard; /* of STOP_MAJORITY: the first one */
    /* Of the StatefulSet's other pods whose nodes are not down. Both are true if this pod's node does not answer. */
    bool some_stay;       /* one says that it is not being stopped */
    bool some_silent;     /* one does not answer */
    uint32_t scaled_away; /* so many lie beyond the scale, and say that they are being stopped */
    /* Of pod 0, which may be this one: whether it has said either. */
    bool first_stops;
    bool first_stays;
};

/* Blocks. Members are asked at their own RPC addresses, with the certificate in v->tls. */
struct stop_check stop_check_run(struct verb *v, const struct stop_request *r);
