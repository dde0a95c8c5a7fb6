/* ctl's connection to the cluster for backups and restores (storage/backup/backup_connection.h). It works on shards of
 * different leaders at the same time. */
#pragma once

#include "deploy/admin/backup/copy_keepalive.h"
#include "storage/backup/backup_connection.h"

/* What all threads of a command share. */
struct backup_client_shared {
    struct rpc_tls *tls;  /* for the leaders, if the command has none */
    uint64_t bytes_per_s; /* of attachments; 0: as fast as they come */
    uint64_t began_us;
    uint64_t bytes;  /* atomic */
    enum err failed; /* atomic: a step has, so the others end too */
    bool is_impatient;
    uint64_t first_failure_ms; /* Atomic. When an impatient client's first call has failed, or 0. */
    uint32_t threads_max;      /* For backup_connection.each. */
    uint32_t local_transfers;  /* As backup_connection.local_transfers. */
    bool has_several_nodes;
    bool has_told_fallback; /* Atomic. The operator has been told that ctl does a node's transfer. */
};

struct backup_client {
    struct backup_connection connection;
    struct verb verb; /* a copy, with an arena and a client of its own */
    struct copy_keepalive *keepalive;
    struct backup_client_shared *shared;
    struct backup_client_shared own;
};

/* It must stay where it is. All zero, it may be closed. */
MUST_CHECK enum err backup_client_open(struct backup_client *l, struct verb *v, uint64_t bytes_per_s);
/* The same for a node's own calls, which all go through the verb's gateway. */
MUST_CHECK enum err backup_client_open_on_node(struct backup_client *l, struct verb *v);
void backup_client_close(struct backup_client *l);
/* As verb_map, from any node that is up; valid until the connection's next call. */
MUST_CHECK enum err backup_client_map(struct backup_client *l, const Pb__ReadMapResult **out);
/* A client is patient at first (backup_connection.h). No call may be under way. */
void backup_client_impatient_set(struct backup_client *l, bool is_impatient);

/* Any thread may call the rest. */

/* Makes the calls fail with ERR_SHUTDOWN. */
void backup_client_cancel(struct backup_client *l);
bool backup_client_is_cancelled(const struct backup_client *l);
/* Counts transferred bytes, and returns the time of clock_perf_us from which the rate allows more. */
uint64_t backup_client_rate_add(struct backup_client *l, uint64_t bytes);
