/* Shared by the operations that add and split shards. */
#pragma once

#include "proto/schema/growth.pb-c.h"
#include "storage/apply/context/op.h"
#include "storage/directory/cluster.h"

/* The cluster's settings. The number of shards is in them only from the first such operation on: until then no shard
 * was added, and every caller sees the same number, `seen`. ERR_INVAL. */
MUST_CHECK enum err growth_op_cluster(struct op_context *ox, uint32_t seen, struct dir_cluster *out);
/* The commit of an operation without a result, whose plan is a struct dir_cluster. */
MUST_CHECK enum err growth_op_commit(struct op_context *ox, const void *request, void *plan, struct buf *result);
