/* `pillarbox setup DOMAIN`: takes a running server from nothing to its first mail (README.md). */
#pragma once

#include "deploy/program/launch/command.h"

#define SETUP_ARGS                                                                                                     \
    "DOMAIN [--config FILE] [--hostname NAME] [--mx NAME | --single-process] "                                         \
    "[--user NAME]... [--passwords FILE] "                                                                             \
    "[--self-signed | --certificate FILE --key FILE | --acme CONTACT [--acme-directory URL]] "                         \
    "[--direct | --smarthost HOST [--smarthost-user NAME --smarthost-password FILE]]"

extern const char setup_more[];
int setup_run(const struct command *self, int argc, char **argv);
