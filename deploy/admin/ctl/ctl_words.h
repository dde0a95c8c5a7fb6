/* A verb's parameters on the command line: the line that shows them, and the parser of the words. Both are made from
 * the descriptor, and neither prints. */
#pragma once

#include "deploy/admin/verbs/context/caller.h"

#define CTL_USAGE_BYTES 512

/* "ADDRESS [--quota BYTES]". It lies in `room` or in the descriptor. */
const char *ctl_usage(const struct verb_def *def, char room[CTL_USAGE_BYTES]);
/* One parameter of that line, "--quota BYTES". Empty if a command line does not have it. */
const char *ctl_param_usage(const struct verb_param *p, char room[CTL_USAGE_BYTES]);

struct ctl_words {
    struct verb_arg *args; /* the caller's, with room for one for each word. They point into the words */
    size_t n_args;
    bool json;
    bool table;
    /* After a failure: the option at fault and what is wrong with it. Either may be NULL. */
    const char *option;
    const char *problem;
};

/* Gives each word its parameter; verb_run checks the values, and which of them go together. False: an option is
 * unknown, lacks its value or is given twice, or there are too many words. */
MUST_CHECK bool ctl_words_parse(const struct verb_def *def, int argc, char *const *argv, struct ctl_words *io);

/* For options that are no verb's. Finds "--name" in the arguments and removes it. */
bool ctl_flag(int *argc, char **argv, const char *name);
/* Finds "--name value" in the arguments and removes both; NULL when absent. */
const char *ctl_option(int *argc, char **argv, const char *name);
