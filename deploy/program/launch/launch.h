/* The commands that load a configuration and run with it: the roles, `config` and `ctl`. Rows of commands.h. */
#pragma once

#include "deploy/program/launch/command.h"

int launch_role(const struct command *self, int argc, char **argv);
int launch_config(const struct command *self, int argc, char **argv);
int launch_ctl(const struct command *self, int argc, char **argv);
/* For a command that has only --config and --set left. 0: out needs config_fini. Otherwise the command's result; the
 * reason was printed. */
int launch_config_load(const struct command *self, int argc, char **argv, struct config *out);
