/* Defines the entries of a Raft log, as every folder of replication/ uses them. This header includes nothing else
 * from replication/.
 *
 * Guarantees: The numbers of the entry types are part of the disk and message formats, and must not change. The
 * structs do not own the bytes that their slices point to.
 *
 * Threads: The header has only types and constants, so any thread may use it.
 *
 * Failures: There are no functions. The code that decodes messages and backups checks the limits defined here. */
#pragma once

#include "proto/base/slice.h"

/* Maximum total size of a log entry's command data and the mail body that accompanies it. */
#define REPL_ENTRY_BYTES_MAX (256 * 1024)
/* The highest term or index that is accepted from a peer or a backup. It is half of the highest value that is
 * accepted when a replica's Raft state is read from disk (log.c). Later elections and entries can therefore never
 * raise a term or index so far that the stored state is rejected. */
#define REPL_NUMBER_MAX (UINT64_MAX / 4)

/* The types of log entries. The numbers are stored on disk, and the first three are those of the Raft library. A
 * CHUNK entry carries one piece of a large mail body (replication/log/body.h), and is passed to the library as a
 * command. */
enum repl_entry_type { REPL_ENTRY_COMMAND = 1, REPL_ENTRY_BARRIER = 2, REPL_ENTRY_CHANGE = 3, REPL_ENTRY_CHUNK = 4 };
#define REPL_ENTRY_TYPE_MAX REPL_ENTRY_CHUNK

/* A log entry as it is stored in its log row. Its mail body is stored in separate rows. */
struct log_entry {
    uint64_t index;
    uint64_t term;
    enum repl_entry_type type;
    uint32_t body_bytes;
    struct slice data;
};

/* A log entry together with its mail body, as it is sent to peers and kept in memory until it is written. */
struct repl_entry {
    struct log_entry head;
    struct slice body;
};

/* A range of consecutive log entries with the same term. It ends where the next range begins. */
struct log_range {
    uint64_t first;
    uint64_t term;
};

/* A log entry that holds a Raft configuration. */
struct log_change {
    uint64_t index;
    struct slice configuration;
};
