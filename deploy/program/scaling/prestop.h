/* `pillarbox prestop`: the preStop hook of a storage pod. */
#pragma once

#include "deploy/program/launch/command.h"

extern const char prestop_more[];

int prestop_run(const struct command *self, int argc, char **argv);
