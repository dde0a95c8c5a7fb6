/* A file in the data directory whose disk space is kept for the node's next start. A start creates sockets and small
 * files, which XFS refuses on a full disk even when they replace older ones. Failures are ignored, because a start
 * does not depend on the reserve. */
#pragma once

/* Deletes the file if the disk is almost full. Call this before the start creates any file. */
void start_reserve_release(const char *data_dir);
/* Creates the file, or as much of it as fits. Call this once the start is complete. */
void start_reserve_take(const char *data_dir);
