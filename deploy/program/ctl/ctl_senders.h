/* A user's lists of senders. An entry stands in one of them at most. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_SENDERS_H
#define DEPLOY_PROGRAM_CTL_CTL_SENDERS_H

#include "deploy/program/ctl/ctl_set.h"

#define CTL_SENDERS_ARGS "USER [ADDRESS|@DOMAIN...] [--file FILE]"

struct ctl_senders {
    struct ctl_set blocked, allowed;
};

/* user: as it is stored. Both lists are empty if there are none. */
MUST_CHECK enum err ctl_senders_get(struct ctl *c, const char *user, struct ctl_senders *out);

/* Changes the lists by what a command was given. ERR_PERM: it has printed why not. */
typedef enum err (*ctl_senders_edit)(struct ctl *c, const struct ctl_senders *given, struct ctl_senders *io);
/* Puts the given entries on their lists, and takes them off the other ones. */
MUST_CHECK enum err ctl_senders_put(struct ctl *c, const struct ctl_senders *given, struct ctl_senders *io);
/* Adds only those that neither list has. */
MUST_CHECK enum err ctl_senders_add_new(struct ctl *c, const struct ctl_senders *given, struct ctl_senders *io);
/* Nothing is written if nothing changes. Fails as ctl_setting_change does. */
MUST_CHECK enum err ctl_senders_change(struct ctl *c, const char *user, ctl_senders_edit edit,
                                       const struct ctl_senders *given);

struct ctl_senders_verb {
    const char *what;
    ctl_senders_edit edit;
    bool allows; /* the entries are given as allowed ones, not as blocked ones */
    bool removes;
};
int ctl_senders_verb_run(struct ctl *c, const struct ctl_senders_verb *verb, int argc, char **argv);

#endif /* DEPLOY_PROGRAM_CTL_CTL_SENDERS_H */
