/* The node's side of ReadBackupTransfer (README.md). It keeps the table of jobs, holds each request until its job has
 * news, and cancels the jobs that ctl has abandoned. It has one thread, and one more for each job. */
#pragma once

#include "proto/rpc/server.h"

struct transfer_service;

/* data_dir must outlive the service. ERR_NOMEM. */
MUST_CHECK enum err transfer_service_open(const char *data_dir, struct transfer_service **out);
/* Takes ownership of a request. Any thread may call it, and it does not block. */
void transfer_service_take(void *service, struct rpc_request *r);
/* Cancels the jobs and waits for them, while the node still runs. Later requests are refused. `s` may be NULL. */
void transfer_service_stop(struct transfer_service *s);
/* Frees the service, after the node has stopped. `s` may be NULL. */
void transfer_service_close(struct transfer_service *s);
