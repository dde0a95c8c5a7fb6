/* Synchronises a frontend's client records with storage: once a second a thread writes a batch of new records, and
 * reads what all frontends have written since. At the start it reads everything. While some node runs an older program
 * the records are this frontend's own. */
#pragma once

#include "frontend/abuse/client_records.h"
#include "frontend/backend/backend.h"

struct client_records_sync;

/* The backend and the records outlive it. */
MUST_CHECK enum err client_records_sync_open(struct backend *b, struct client_records *records,
                                             struct client_records_sync **out);
/* Writes what is unsent. NULL is fine. */
void client_records_sync_close(struct client_records_sync *s);
