/* The bounds of ReadMailboxes.ranges (read.proto). */
#pragma once

#define FOLDER_RANGES_MAX 1024
#define FOLDER_RANGE_START_BYTES_MAX 255
