/* The bounds of ReadMailboxes.ranges (read.proto). */
#ifndef PROTO_RPC_FOLDER_RANGE_H
#define PROTO_RPC_FOLDER_RANGE_H

#define FOLDER_RANGES_MAX 1024
#define FOLDER_RANGE_START_BYTES_MAX 255

#endif /* PROTO_RPC_FOLDER_RANGE_H */
