/* The entries of a Raft log: what every folder of replication/ means by them. It includes nothing else of replication/.
 */
#pragma once

#include "proto/base/slice.h"

#define REPL_ENTRY_BYTES_MAX (256 * 1024) /* entry bytes + body */
/* No term or index that comes from outside (a peer, a backup) is higher. It is half of what a meta row holds (log.c):
 * such a number, and all the elections and entries after it, never make a row that cannot be read again. */
#define REPL_NUMBER_MAX (UINT64_MAX / 4)

/* Types of entries, as stored: part of the disk format. The first three numbers are the library's. CHUNK is a command
 * to the library, and a piece of a staged body to us (replication/log/body.h). */
enum repl_entry_type { REPL_ENTRY_COMMAND = 1, REPL_ENTRY_BARRIER = 2, REPL_ENTRY_CHANGE = 3, REPL_ENTRY_CHUNK = 4 };
#define REPL_ENTRY_TYPE_MAX REPL_ENTRY_CHUNK

/* An entry as its log row has it. The body lies in rows of its own. */
struct log_entry {
    uint64_t index;
    uint64_t term;
    enum repl_entry_type type;
    uint32_t body_bytes;
    struct slice data;
};

/* An entry with its body, as it travels and as it waits for the disk. */
struct repl_entry {
    struct log_entry head;
    struct slice body;
};

/* A run of entries of one term; it ends where the next one starts. */
struct log_range {
    uint64_t first;
    uint64_t term;
};

/* A configuration entry. */
struct log_change {
    uint64_t index;
    struct slice configuration;
};
