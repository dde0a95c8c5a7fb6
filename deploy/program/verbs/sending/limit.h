/* What the `limit` verbs share. The functions report their failures. */
#ifndef DEPLOY_PROGRAM_VERBS_SENDING_LIMIT_H
#define DEPLOY_PROGRAM_VERBS_SENDING_LIMIT_H

#include "deploy/program/verbs/directory/setting.h"
#include "frontend/mail/limit_values.h"

struct verb_limit_name {
    const char *field; /* of parameters and cells */
    const char *key;   /* of the configuration, which has the default */
};

extern const struct verb_limit_name verb_limit_names[LIMIT_KINDS];

// clang-format off
#define VERB_LIMIT_SUBJECT_PARAMS \
    {"name", PARAM_TEXT, PARAM_SUBJECT, "a user, a domain, or * for all", .label = "USER | DOMAIN", .excludes = "all"}, \
    {"all", PARAM_FLAG, PARAM_OPTION, "all users"}
#define VERB_LIMIT_TOTAL_PARAM {"total", PARAM_FLAG, PARAM_OPTION, "of these users together, not of each"}
// clang-format on

/* A user, a domain or the cluster. */
struct verb_limit_subject {
    const char *name;               /* of its setting */
    const char *domain;             /* NULL for the cluster */
    const Pb__ResolvedTarget *user; /* NULL for the other two */
};

/* Looks up what VERB_LIMIT_SUBJECT_PARAMS name. */
MUST_CHECK enum err verb_limit_subject(struct verb *v, struct verb_limit_subject *out);

struct verb_limit_edit {
    bool named[LIMIT_KINDS];
    Pb__LimitValue *values[LIMIT_KINDS]; /* NULL removes a limit that is named */
};

/* Changes the limits of the subject: those of each user, or with VERB_LIMIT_TOTAL_PARAM their total. */
MUST_CHECK enum err verb_limit_change(struct verb *v, const struct verb_limit_edit *edit);

#endif /* DEPLOY_PROGRAM_VERBS_SENDING_LIMIT_H */
