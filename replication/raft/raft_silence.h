/* What a leader knows of the silence of its followers. */
#ifndef REPLICATION_RAFT_RAFT_SILENCE_H
#define REPLICATION_RAFT_RAFT_SILENCE_H

#include "replication/raft/raft_driver.h"

#ifdef __cplusplus
extern "C" {
#endif

/* When another server last answered this leader; if it has not in this term, when this one began to lead. */
uint64_t raft_driver_answered_ms(const struct raft_driver *d, struct node_id server);

#ifdef __cplusplus
}
#endif

#endif /* REPLICATION_RAFT_RAFT_SILENCE_H */
