/* Tells a node which of its peers are silent. A link outlasts seconds of silence, so its state does not show that. */
#ifndef REPLICATION_VOLUME_SILENCE_H
#define REPLICATION_VOLUME_SILENCE_H

#include "replication/volume.h"

#ifdef __cplusplus
extern "C" {
#endif

/* When another server of the shard last answered this node as its leader, on the monotonic clock; if it has not, when
 * this node began to lead. 0: the shard is not led here. On the volume's thread, between turns. */
uint64_t volume_answered_ms(struct volume *v, struct shard_id shard, struct node_id server);

#ifdef __cplusplus
}
#endif

#endif /* REPLICATION_VOLUME_SILENCE_H */
