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
void backup_client_close(struct backup_client *l);
/* As verb_map, from any node that is up; valid until the connection's next call. */
MUST_CHECK enum err backup_client_map(struct backup_client *l, const Pb__ReadMapResult **out);
