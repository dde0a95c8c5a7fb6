/* What the `limit` commands share. Functions print what is wrong, and return the exit status. */
#ifndef DEPLOY_PROGRAM_VERBS_SENDING_LIMIT_H
#define DEPLOY_PROGRAM_VERBS_SENDING_LIMIT_H

#include "deploy/program/verbs/directory/setting.h"
#include "frontend/mail/limit_values.h"

struct verb_limit_name {
    const char *option;
    const char *field; /* in output, and at the end of its key */
};

extern const struct verb_limit_name verb_limit_names[LIMIT_KINDS];

/* A user, a domain or the cluster. */
struct verb_limit_subject {
    const char *name;               /* of its setting */
    const char *domain;             /* NULL for the cluster */
    const Pb__ResolvedTarget *user; /* NULL for the other two */
};

/* Looks up the one argument that is left. */
int verb_limit_subject(struct verb *v, const char *what, int argc, char **argv, struct verb_limit_subject *out);

struct verb_limit_edit {
    bool named[LIMIT_KINDS];
    Pb__LimitValue *values[LIMIT_KINDS]; /* NULL removes a limit that is named */
};

/* The arguments that are left are the subject and --total. */
int verb_limit_change(struct verb *v, const char *what, int argc, char **argv, const struct verb_limit_edit *edit);

#endif /* DEPLOY_PROGRAM_VERBS_SENDING_LIMIT_H */
