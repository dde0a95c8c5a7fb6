/* What the commands that give an alias new targets share: they look at where its mail would go, and say so. */
#ifndef DEPLOY_PROGRAM_VERBS_DIRECTORY_ALIAS_TARGETS_H
#define DEPLOY_PROGRAM_VERBS_DIRECTORY_ALIAS_TARGETS_H

#include "deploy/program/verbs/directory/alias.h"

struct verb_alias_change_kind {
    const char *what; /* the command */
    /* Fills `made` from the old targets and the arguments. */
    enum err (*edit)(struct verb *v, const struct verb_targets *old, const struct verb_targets *given,
                     struct verb_targets *made);
    /* May be NULL. Tells of the targets that the alias had, after it was written. */
    void (*done)(const char *address, const struct verb_targets *old);
};

/* For the arguments ADDRESS TARGET... [--forward]. Returns the exit status. */
int verb_alias_targets_run(struct verb *v, const struct verb_alias_change_kind *command, int argc, char **argv);

#endif /* DEPLOY_PROGRAM_VERBS_DIRECTORY_ALIAS_TARGETS_H */
