/* Loads the configuration for a command, and runs a role with it. */
#pragma once

#include "deploy/program/launch/command.h"

#define LAUNCH_REPORT_BYTES_MAX (64 * 1024) /* of the problems or warnings of a configuration */

/* The `run` of a role. It starts the process again if the role asks for that. */
int launch_role(const struct command *self, int argc, char **argv);
/* The same for a storage node, which may fall back on the file that it last served with (service/fallback.h). */
int launch_storage(const struct command *self, int argc, char **argv);

/* Reads --config and --set. False: there are other words, which was said. */
bool launch_options_parse(const struct command *self, int argc, char **argv, struct config_options *o);
/* As config_load. It prints a refusal, and sets the level of the log. */
bool launch_load(const char *file, const struct config_options *o, struct config *out, struct buf *why);
/* The same with the file of the options. It prints the warnings too. */
bool launch_load_and_warn(const struct config_options *o, struct config *out);
