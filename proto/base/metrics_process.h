/* What Prometheus expects of every process: its version, and the process_* series under their usual names.
 * metrics_render includes them. Any thread. */
#pragma once

#include "proto/base/buf.h"

/* For metrics_render. Without /proc the resident memory is left out. */
MUST_CHECK enum err metrics_process_render(struct buf *out);

/* Reads the size of the process's page tables from /proc. ERR_IO, ERR_NOTFOUND, ERR_INVAL: the system does not report
 * it. ERR_NOMEM. */
MUST_CHECK enum err process_page_tables_bytes(uint64_t *out);
/* Returns the CPU time that the calling thread has used. */
uint64_t process_thread_cpu_us(void);
