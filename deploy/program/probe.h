/* `pillarbox probe`: tries mail ports as a client would, from an image that has no other client. */
#ifndef DEPLOY_PROGRAM_PROBE_H
#define DEPLOY_PROGRAM_PROBE_H

#include "deploy/program/commands.h"

extern const char probe_more[];
int probe_run(const struct command *self, int argc, char **argv);

#endif /* DEPLOY_PROGRAM_PROBE_H */
