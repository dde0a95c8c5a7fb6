/* `pillarbox completion SHELL` prints a script that completes the program's commands. For each Tab the script runs
 * `pillarbox completion words WORD...` with the words behind the program's name, the last of which is the unfinished
 * one. That prints the words that fit, a line each. If there are none, the shell offers files. */
#pragma once

#include "deploy/program/launch/command.h"

int completion_run(const struct command *self, int argc, char **argv);
