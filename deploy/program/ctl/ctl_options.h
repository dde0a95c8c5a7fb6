/* Checks a command's options against its `args`, before it runs: what is left over for it to take as a name is one. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_OPTIONS_H
#define DEPLOY_PROGRAM_CTL_CTL_OPTIONS_H

#include "deploy/program/ctl/ctl_out.h"

/* Takes --json and --table from the arguments. False, with the reason printed: an option is unknown to the command,
 * lacks its value, or is given twice although `args` has no "..." behind it. */
MUST_CHECK bool ctl_options_check(const struct verb_def *cmd, int *argc, char **argv, enum ctl_form *out_form);

#endif /* DEPLOY_PROGRAM_CTL_CTL_OPTIONS_H */
