/* `pillarbox probe`: tries mail ports as a client would, from an image that has no other client. */
#pragma once

#include "deploy/program/launch/command.h"

extern const char probe_more[];
int probe_run(const struct command *self, int argc, char **argv);
