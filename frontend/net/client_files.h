/* Counts the file descriptors that clients make the process open. The descriptors beyond the limit stay free for
 * storage, logs, operators and health checks. The count is process-wide, and any thread may call. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* The value of each kind is the number by which it may exceed the limit. So mail still flows while connections take
 * all of the limit, and a spooled message can still be filtered. */
enum client_file {
    CLIENT_FILE_CONNECTION = 0, /* a client's connection, or its proxied connection to an old server */
    CLIENT_FILE_SPOOL = 32,
    CLIENT_FILE_FILTER = 64, /* a connection to a milter or to Rspamd */
};

/* There is no limit until this function is called. */
void client_files_limit_set(uint64_t files);
/* Counts one descriptor. Returns false, and counts nothing, if the limit is reached. */
bool client_files_take(enum client_file kind);
void client_files_release(void);
