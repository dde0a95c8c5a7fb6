/* The limits that apply to a subject, where each is set, and how much of it is used. */
#ifndef DEPLOY_PROGRAM_VERBS_SENDING_LIMIT_USE_H
#define DEPLOY_PROGRAM_VERBS_SENDING_LIMIT_USE_H

#include "deploy/program/verbs/sending/limit.h"

/* Prints the members `held` and `limits` of an object (ctl_out.h). */
MUST_CHECK enum err verb_limit_print(struct verb *v, const struct verb_limit_subject *subject);
/* Prints the lines of `limit show`, whose columns have fixed widths. */
MUST_CHECK enum err verb_limit_print_padded(struct verb *v, const struct verb_limit_subject *subject);

#endif /* DEPLOY_PROGRAM_VERBS_SENDING_LIMIT_USE_H */
