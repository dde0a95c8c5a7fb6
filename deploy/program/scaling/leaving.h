/* The file node.leaving in the data directory says that `pillarbox prestop` has drained the node. Only such a drain is
 * undone when the pod comes back; an operator's stays.
 *
 * A running node that finds the file does not join the cluster anew, since its pod is about to end. So the next start
 * renames it to node.returned, which lasts until the drain is undone. */
#pragma once

#include "proto/base/buf.h"

#define LEAVING_FILE "node.leaving"
#define RETURNED_FILE "node.returned"

/* Makes LEAVING_FILE, durably. ERR_IO. */
MUST_CHECK enum err leaving_mark(const char *data_dir, struct buf *why);
/* Renames it to RETURNED_FILE, if it is there. */
void leaving_return(const char *data_dir);
bool leaving_has(const char *data_dir, const char *file);
void leaving_remove(const char *data_dir, const char *file);
