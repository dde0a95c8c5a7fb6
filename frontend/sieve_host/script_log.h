/* What the mail log and the metrics say of scripts. */
#pragma once

#include "frontend/sieve_host/script_plan.h"

/* The actions of a run, and the plan's problem. */
void script_log_run(const struct script_plan *p, const struct sieve_result *result);
/* In its place, for an account that only sends its vacation reply. */
void script_log_answer(const struct script_plan *p, const struct sieve_generated *reply);
/* Logs that a generated message is not sent. `why` is ERR_THROTTLED, or an error of script_queue_add or of storage. */
void script_log_unsent(const struct script_plan *p, const char *to, enum err why);
/* Logs that a generated message is not sent because the outgoing policy has refused it for `reason`. */
void script_log_refused(const struct script_plan *p, const char *to, const char *reason);
void script_log_waiting(void);
