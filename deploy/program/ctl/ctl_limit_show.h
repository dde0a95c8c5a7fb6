/* The limits that apply to a subject, where each is set, and how much of it is used. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_LIMIT_SHOW_H
#define DEPLOY_PROGRAM_CTL_CTL_LIMIT_SHOW_H

#include "deploy/program/ctl/ctl_limit.h"

/* Prints the members `held` and `limits` of an object (ctl_out.h). */
MUST_CHECK enum err ctl_limit_print(struct ctl *c, const struct ctl_limit_subject *subject);
/* Prints the lines of `limit show`, whose columns have fixed widths. */
MUST_CHECK enum err ctl_limit_print_padded(struct ctl *c, const struct ctl_limit_subject *subject);

#endif /* DEPLOY_PROGRAM_CTL_CTL_LIMIT_SHOW_H */
