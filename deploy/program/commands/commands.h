/* The commands that are one file each: their `run` and `more` for the table in main.c. */
#pragma once

#include "deploy/program/launch/command.h"

int config_command_run(const struct command *self, int argc, char **argv);
int ctl_command_run(const struct command *self, int argc, char **argv);
int openapi_command_run(const struct command *self, int argc, char **argv);
int probe_command_run(const struct command *self, int argc, char **argv);
int reload_command_run(const struct command *self, int argc, char **argv);
int upgrade_check_command_run(const struct command *self, int argc, char **argv);

extern const char probe_command_more[];
extern const char reload_command_more[];
extern const char upgrade_check_more[];

/* Runs the checks of `pillarbox config`. Returns false after printing what a server would refuse. */
bool config_command_accepts(const struct config *c);
