/* `pillarbox metrics` and `pillarbox commands`. deploy/site makes pages of what they print. */
#pragma once

#include "deploy/program/launch/command.h"

int reference_metrics_run(const struct command *self, int argc, char **argv);
int reference_commands_run(const struct command *self, int argc, char **argv);
