/* The help of ctl, and its suggestions for mistyped commands and options. Nothing here calls a server. */
#pragma once

#include "deploy/admin/verbs/context/def.h"

/* Prints one screen of common tasks. Returns the exit status. */
int ctl_help_overview(void);
/* Prints the commands that the words begin or mention, or all commands if there are no words. Returns the exit status.
 */
int ctl_help(int argc, char **argv);
/* Prints a command's usage line and its summary on stderr. */
void ctl_help_usage(const struct verb_def *cmd);
/* Reports on stderr that the words are no command, with the closest command or option if there is one. */
void ctl_help_unknown_command(int argc, char **argv);
/* Reports what is wrong with an option of the verb, with the closest option if this one does not exist. */
void ctl_help_bad_option(struct verb *v, const struct verb_def *cmd, const char *option, const char *problem);
