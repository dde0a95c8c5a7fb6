/* One try for one report that is due: finds its addresses, queues its mail, and removes it from the directory. */
#pragma once

#include "frontend/dns/dns.h"
#include "frontend/report/report_queue.h"
#include "frontend/report/report_read.h"

/* Reads the directory by that backend. */
struct report_source report_source_of(struct backend *b);

/* Blocks the fiber, and logs how it went. After an error the report still waits. ERR_AUTH: no report can be signed. */
MUST_CHECK enum err report_send(const struct report_queue *q, struct dns *dns, const Pb__Report *which);
void report_send_metrics_register(void);
