/* The redirects of a plan: which ones are refused or left out, so that the message must be kept. */
#pragma once

#include "frontend/sieve_host/script_plan.h"

/* Returns the header with which the redirect leaves. It lacks the owner's changes if the owner may not send mail. */
MUST_CHECK enum err script_redirect_header(const struct script_plan *p, const struct sieve_action *action,
                                           struct slice *out);
MUST_CHECK enum err script_redirect_plan(struct script_plan *p, const struct sieve_action *action,
                                         struct script_version *v);
/* For each version with redirects, after all actions: counts them, and makes their mails. It may move
 * them to a new last version instead. */
MUST_CHECK enum err script_redirect_end(struct script_plan *p, const struct sieve_result *result,
                                        struct script_version *v);
/* Lets the account remember that it has redirected the message. It comes after script_plan_unless. */
MUST_CHECK enum err script_redirect_dup_record(struct script_plan *p);
