/* What the commands that give an alias new targets share: they look at where its mail would go, and say so. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_ALIAS_VERB_H
#define DEPLOY_PROGRAM_CTL_CTL_ALIAS_VERB_H

#include "deploy/program/ctl/ctl_alias.h"

struct ctl_alias_verb {
    const char *what; /* the command */
    /* Fills `made` from the old targets and the arguments. */
    enum err (*edit)(struct ctl *c, const struct ctl_targets *old, const struct ctl_targets *given,
                     struct ctl_targets *made);
    /* May be NULL. Tells of the targets that the alias had, after it was written. */
    void (*done)(const char *address, const struct ctl_targets *old);
};

/* For the arguments ADDRESS TARGET... [--forward]. Returns the exit status. */
int ctl_alias_verb_run(struct ctl *c, const struct ctl_alias_verb *verb, int argc, char **argv);

#endif /* DEPLOY_PROGRAM_CTL_CTL_ALIAS_VERB_H */
