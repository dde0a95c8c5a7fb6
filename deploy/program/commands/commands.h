/* `pillarbox reload`: finds the running processes, has each read its configuration again, and prints its report. */
#pragma once

#include "deploy/program/launch/command.h"

extern const char reload_command_more[];
int reload_command_run(const struct command *self, int argc, char **argv);
