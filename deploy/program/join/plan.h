/* What a node with cluster.start = auto or restore does next (README.md has the rules and their reasons). No I/O and no
 * clock: the caller hands in a survey of the other nodes, carries out the step that it gets, and hands in its result.
 * tests/sim/join runs the same code. */
#pragma once

#include "deploy/admin/survey/answers.h"
#include "proto/base/err.h"
#include "proto/base/id.h"

/* Members ask their seeds every second. A node listens for so long before it founds, so that it hears of members that
 * it would not ask. */
#define JOIN_LISTEN_MS 3000

enum join_act {
    JOIN_WAIT,   /* serve nothing; the next survey is due after a pause */
    JOIN_SERVE,  /* serve the data directory; likewise */
    JOIN_SURVEY, /* the next survey is due at once */
    JOIN_FOUND,
    JOIN_ADOPT, /* write the identity that the claim gave */
    JOIN_SET_ASIDE,
    /* Calls to the member `via`, which fail if it is of another cluster by now. Their result goes to
     * join_called. They stay the last ones. */
    JOIN_CLAIM,
    JOIN_ADD,
    JOIN_CHECK_SPARE, /* join_group_spare of every shard */
    JOIN_REMOVE,
    JOIN_CHECK_LEFT, /* join_group_left of every shard */
};

enum join_reason {
    JOIN_REASON_NONE,
    JOIN_REASON_UNFINISHED,
    JOIN_REASON_RESTORE,
    JOIN_REASON_NOT_FIRST,
    JOIN_REASON_NO_FIRST,
    JOIN_REASON_TWO_FIRST,
    JOIN_REASON_PODS_UNKNOWN,
    JOIN_REASON_SILENT,
    JOIN_REASON_MISNAMED,
    JOIN_REASON_BUSY,
    JOIN_REASON_LISTENS,
    JOIN_REASON_LEAVING,
    JOIN_REASON_TWO_CLUSTERS,
    JOIN_REASON_NO_TABLE,
    JOIN_REASON_NO_LEADER,
    JOIN_REASON_REFUSED,
    JOIN_REASON_HOLDER_UP,
    JOIN_REASON_HOLDER_ELSEWHERE,
    JOIN_REASON_HOLDER_NEEDED,
    JOIN_REASON_FOREIGN,
    JOIN_REASON_REMOVED_LEAVING,
    JOIN_REASON_REMOVED_PODS_UNKNOWN,
    JOIN_REASON_REMOVED_NEEDED,
    JOIN_REASONS,
};

struct join_step {
    enum join_act act;
    enum join_reason reason; /* of JOIN_WAIT and JOIN_SERVE */
    size_t via;              /* the answer that the call or the reason is about; JOIN_NOBODY */
    struct node_id node;     /* that it is about; 0 */
    enum err refusal;        /* of JOIN_REASON_REFUSED */
};

/* Of one process and one data directory. The caller sets the first two, and zeroes the rest. */
struct join_plan {
    bool restores; /* cluster.start = restore */
    struct u128 run;
    bool sees_cluster;
    bool sees_other; /* cluster than its own */
    bool foreign;
    bool removed;
    struct join_step call;       /* the last one */
    enum join_reason holder_why; /* the holder may not be replaced; JOIN_REASON_NONE */
    bool added;
    size_t n_empty; /* the last survey's runs, if all nodes were empty */
    struct u128 empty[JOIN_ASKED_MAX];
};

/* Whether the next survey must ask Kubernetes for the number of pods. */
bool join_wants_pods(const struct join_plan *p, enum join_disk disk);
struct join_step join_surveyed(struct join_plan *p, const struct join_survey *s);
struct join_step join_called(struct join_plan *p, enum err result);
/* What a node that does not serve answers to surveys. Others must get it before the step is carried out. */
enum join_state join_own_state(const struct join_plan *p, enum join_disk disk);

/* A shard's group, as its leader sees it. */
struct join_server {
    struct node_id node;
    bool voter;
    bool down;
    uint64_t behind; /* entries that its log lacks */
};
/* ERR_EXISTS: the node is up. ERR_UNAVAILABLE: the other voters that are up are no majority. */
MUST_CHECK enum err join_group_spare(const struct join_server *servers, size_t n, struct node_id node);
/* ERR_EXISTS: the node is still in the group. */
MUST_CHECK enum err join_group_left(const struct join_server *servers, size_t n, struct node_id node);
