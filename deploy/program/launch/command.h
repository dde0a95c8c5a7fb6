/* The table of what follows `pillarbox` on the command line. The usage, the manual and the completion are made from
 * it. */
#pragma once

#include "deploy/program/service/service.h"

struct command {
    const char *name;
    const char *args; /* its usage line: "[--config FILE]" */
    const char *help; /* one line */
    const char *more; /* for --help and the manual; paragraphs end with "\n". May be NULL. */
    /* argv[0] is the first argument; the command's name and the program's stand before it. Returns the exit status, or
     * COMMAND_USAGE. */
    int (*run)(const struct command *self, int argc, char **argv);
    int (*role)(struct service *s); /* for commands that serve */
};

#define COMMAND_USAGE (-1)

/* In main.c. Ends with a row without a name. */
extern const struct command commands[];
