/* Whom a finding affects, and its command, where several checks need the same words. */
#pragma once

#include "deploy/admin/verbs/health/findings.h"
#include "deploy/admin/verbs/health/survey.h"

/* "the users of 3 of 16 shards (about 19% of all)" */
const char *advice_share(const struct health_survey *s, struct findings *f, uint64_t account_shards);
/* The commands that show the state and the log of a pod, or of a service on the machine where they are run. */
const char *advice_state_command(struct findings *f, bool pod, const char *name);
const char *advice_log_command(struct findings *f, bool pod, const char *name);
