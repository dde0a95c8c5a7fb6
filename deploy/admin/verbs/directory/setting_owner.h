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
    const char *name;               /* The name under which the setting is stored. */
    const char *domain;             /* NULL for the cluster */
    const Pb__ResolvedTarget *user; /* NULL for a domain and for the cluster. */
};

/* Looks up a user, a domain or VERB_CLUSTER_NAME. Reports its failure. `param` is the parameter that has the name. */
MUST_CHECK enum err verb_setting_owner_find(struct verb *v, const char *param, const char *name,
                                            struct verb_setting_owner *out);
/* Looks up the user or the domain that the verb's VERB_SETTING_OWNER_PARAM names. Reports its failure. */
MUST_CHECK enum err verb_setting_owner(struct verb *v, struct verb_setting_owner *out);
