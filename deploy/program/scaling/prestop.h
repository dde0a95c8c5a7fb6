/* `pillarbox prestop`: the preStop hook of a storage pod. */
#ifndef DEPLOY_PROGRAM_SCALING_PRESTOP_H
#define DEPLOY_PROGRAM_SCALING_PRESTOP_H

#include "deploy/program/commands.h"

extern const char prestop_more[];

int prestop_run(const struct command *self, int argc, char **argv);

#endif /* DEPLOY_PROGRAM_SCALING_PRESTOP_H */
