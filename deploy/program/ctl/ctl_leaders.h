/* Connections to the nodes that lead shards, for commands that move all of a cluster's mail. A leader that cannot be
 * reached at its own address (no certificate, a tunnel to one node) is asked through another node. Any thread. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_LEADERS_H
#define DEPLOY_PROGRAM_CTL_CTL_LEADERS_H

#include "deploy/program/verbs/verb.h"

/* Threads that may call at a time. Twice as many connections are kept open. */
#define VERB_LEADERS_CALLERS_MAX 64

struct ctl_leaders;

/* v outlives it. */
MUST_CHECK enum err ctl_leaders_open(struct verb *v, struct ctl_leaders **out);
void ctl_leaders_close(struct ctl_leaders *l);

/* In these two, v is the calling thread's: its audit words are sent, and its arena gets the reply. */

/* Asks once. If the node has died or does not lead, the next call may go elsewhere. */
MUST_CHECK enum err ctl_leaders_call(struct ctl_leaders *l, struct verb *v, const struct verb_exchange *x);
/* The map, from the directory's leader if that can be reached. */
MUST_CHECK enum err ctl_leaders_map(struct ctl_leaders *l, struct verb *v, const Pb__ReadMapResult **out);

/* By the last map; 0: not known. */
uint64_t ctl_leaders_get(struct ctl_leaders *l, struct shard_id shard);

#endif /* DEPLOY_PROGRAM_CTL_CTL_LEADERS_H */
