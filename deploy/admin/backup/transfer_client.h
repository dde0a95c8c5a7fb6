/* ctl's side of ReadBackupTransfer (transfer/README.md). It starts a job on a node, and answers the job's questions. */
#pragma once

#include "deploy/admin/backup/backup_client.h"

/* Opens a client as backup_client_open does. Its connection can also delegate transfers to the nodes. */
MUST_CHECK enum err transfer_client_open(struct backup_client *l, struct verb *v, uint64_t bytes_per_s);
