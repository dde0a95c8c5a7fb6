/* Latency of commands by name, as histograms of the process. */
#pragma once

#include "frontend/imap/session/imap_cmd.h"

/* Once before the first session; thread-safe, later calls do nothing. */
void imap_metrics_init(void);
void imap_metrics_command(const struct imap_cmd *cmd, uint64_t us);
void imap_metrics_session(int delta);
void imap_metrics_login(bool success);
