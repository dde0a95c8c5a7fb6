/* This frontend's copy of the cluster's client records (proto/mail/abuse.h): allowlisted addresses and greylisted
 * attempts. It also queues new records for storage. client_records_sync.h synchronises both; nothing here waits.
 *
 * Each kind has a fixed table of 16 MiB, twice what storage keeps, of which only the used pages take memory. Times are
 * the cluster's, since the epoch. Thread-safe. */
#pragma once

#include <stdbool.h>

#include "proto/base/err.h"
#include "proto/mail/abuse.h"

#define CLIENT_RECORDS_UNSENT_MAX 1024 /* of one kind */

struct client_records;

struct client_record {
    uint64_t key;
    uint64_t at_ms;
    bool withdrawn;
};

MUST_CHECK enum err client_records_new(struct client_records **out);
/* NULL is fine. */
void client_records_free(struct client_records *n);
/* False: there is none, or it has expired. */
bool client_records_get(struct client_records *n, enum client_record_kind kind, uint64_t key, uint64_t now_ms,
                        struct client_record *out);
/* Makes a record. If too many wait for storage it holds for this frontend alone. */
void client_records_make(struct client_records *n, enum client_record_kind kind, struct client_record record);
/* Whether a record that is made now will reach storage. */
bool client_records_have_room(struct client_records *n, enum client_record_kind kind);
/* Whether the copy was complete a few seconds ago. If not, a client that has no record may yet be known elsewhere. */
bool client_records_current(const struct client_records *n, uint64_t now_ms);

/* --- for client_records_sync.c --- */

/* Storage has this record. */
void client_records_learn(struct client_records *n, enum client_record_kind kind, struct client_record record);
void client_records_set_current(struct client_records *n, uint64_t now_ms);
/* Copies the oldest unsent records, and returns how many there are in all. */
size_t client_records_unsent(struct client_records *n, enum client_record_kind kind, struct client_record *out,
                             size_t n_max);
/* Forgets so many of them. */
void client_records_sent(struct client_records *n, enum client_record_kind kind, size_t count);
