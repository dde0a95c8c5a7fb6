/* The user, the domain or the cluster that a setting belongs to. */
#pragma once

#include "deploy/admin/verbs/directory/setting.h"

#define VERB_CLUSTER_NAME "*"

/* The subject of a verb whose routes have {domain} and {address}. */
// clang-format off
#define VERB_SETTING_OWNER_PARAM(use, help) \
    "domain", PARAM_TEXT, use, help, .label = "USER | DOMAIN", .member = "address"
// clang-format on

struct verb_setting_owner {
    const char *name;               /* of its setting */
    const char *domain;             /* NULL for the cluster */
    const Pb__ResolvedTarget *user; /* NULL for the other two */
};

/* Looks up a user, a domain or VERB_CLUSTER_NAME. Reports its failure. `param` is the parameter that has the name. */
MUST_CHECK enum err verb_setting_owner_find(struct verb *v, const char *param, const char *name,
                                            struct verb_setting_owner *out);
/* The same for the verb's VERB_SETTING_OWNER_PARAM, which must name a user or a domain. */
MUST_CHECK enum err verb_setting_owner(struct verb *v, struct verb_setting_owner *out);
