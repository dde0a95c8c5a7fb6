/* Facts that the node saves in node.id (node_dir.h) as soon as they are true. Called before the maintenance thread
 * runs, then on it. */
#pragma once

#include "storage/node/local/node_common.h"
#include "storage/node/local/node_dir.h"

/* Saves `made` once the first replicas are on disk: a store without them is a lost one from then on. False: they are
 * not there yet. What cannot be written is logged, and the next call tries again. */
bool identity_save_made(const struct node_common *n, struct node_identity *io_id);
/* The same while no other node reaches this one, so that the replicas are noted before they can vote. Blocks, a few ms
 * as a rule and 2 s at most. The volume's thread runs. */
void identity_save_first(const struct node_common *n, struct node_identity *io_id);
/* Saves the cluster's level, so that an older program refuses the data directory. */
void identity_save_level(const struct node_common *n, uint8_t level, struct node_identity *io_id);
/* Lets the volume write what an older program cannot read, if node.id keeps such programs out. identity_save_level does
 * so too. */
void identity_follow_level(const struct node_common *n, const struct node_identity *id);
