/* Counts the file descriptors that clients make the process open: their connections, and the files in which their
 * messages are spooled. The descriptors beyond the limit stay free for storage, logs, operators and health checks.
 * The count is process-wide, and any thread may call. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

enum client_file { CLIENT_FILE_CONNECTION, CLIENT_FILE_SPOOL };

/* Spool files may exceed the limit by this number, so that mail still flows while connections take all of it. */
#define CLIENT_FILES_SPOOL_EXTRA 32

/* There is no limit until this function is called. */
void client_files_limit_set(uint64_t files);
/* Counts one descriptor. Returns false, and counts nothing, if the limit is reached. */
bool client_files_take(enum client_file kind);
void client_files_release(void);
