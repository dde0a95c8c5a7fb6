/* What the `limit` verbs share. The functions report their failures. */
#pragma once

#include "deploy/admin/verbs/directory/setting_owner.h"
#include "frontend/mail/policy/limit_values.h"

struct verb_limit_name {
    const char *field; /* of parameters and cells */
    const char *key;   /* of the configuration, which has the default */
};

extern const struct verb_limit_name verb_limit_names[LIMIT_KINDS];

// clang-format off
#define VERB_LIMIT_SUBJECT_PARAMS \
    {"name", PARAM_TEXT, PARAM_SUBJECT, \
     "The user or domain that the sending limits apply to, or `*` for all users.", \
     .label = "USER | DOMAIN", .excludes = "all", .member = "address"}, \
    {"all", PARAM_FLAG, PARAM_OPTION, \
     "Select the sending limits that apply to all users of the cluster.", .role = ROLE_PROVIDER}
#define VERB_LIMIT_TOTAL_PARAM \
    {"total", PARAM_FLAG, PARAM_OPTION, \
     "Apply the sending limits to all users of the domain or cluster together, instead of to each user separately."}
// clang-format on

/* Looks up what VERB_LIMIT_SUBJECT_PARAMS name. */
MUST_CHECK enum err verb_limit_subject(struct verb *v, struct verb_setting_owner *out);

/* The cells that are named after the limits. */
void verb_limit_cells_fill(Pb__LimitValues *values, struct verb_value out[LIMIT_KINDS]);

struct verb_limit_edit {
    bool named[LIMIT_KINDS];
    Pb__LimitValue *values[LIMIT_KINDS]; /* NULL removes a limit that is named */
    bool removes;                        /* it is an error if none of those is set */
};

/* Changes the limits of the subject: those of each user, or with VERB_LIMIT_TOTAL_PARAM their total. Nothing is
 * written if they are so already. *out: those limits as they are now. */
MUST_CHECK enum err verb_limit_change(struct verb *v, const struct verb_limit_edit *edit, Pb__LimitValues *out);
