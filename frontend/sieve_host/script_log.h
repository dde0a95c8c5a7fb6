/* What the mail log and the metrics say of scripts. */
#pragma once

#include "frontend/sieve_host/script_plan.h"

/* The actions of a run, and the plan's problem. */
void script_log_run(const struct script_plan *p, const struct sieve_result *result);
/* In its place, for an account that only sends its vacation reply. */
void script_log_answer(const struct script_plan *p, const struct sieve_generated *reply);
/* A generated message is left out. why: as of script_queue_add, ERR_THROTTLED, or an error of storage. */
void script_log_unsent(const struct script_plan *p, const char *to, enum err why);
/* The same for a message that outgoing.h has refused. */
void script_log_refused(const struct script_plan *p, const char *to, const char *reason);
void script_log_waiting(void);
