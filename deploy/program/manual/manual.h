/* `pillarbox manual NAME`: the manual pages, made from the tables of commands, ctl's commands and keys. */
#pragma once

#include "deploy/program/launch/command.h"

int manual_run(const struct command *self, int argc, char **argv);
/* What `pillarbox COMMAND --help` prints. */
void manual_help_print(const struct command *c);
