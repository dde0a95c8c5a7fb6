/* This module shows and changes the protocols and networks that a user may log in with. The functions report their
 * failures. */
#pragma once

#include "deploy/admin/verbs/directory/setting_owner.h"
#include "proto/mail/access_rules.h"

// clang-format off
#define VERB_ACCESS_SUBJECT_PARAM \
    {VERB_SETTING_OWNER_PARAM(PARAM_SUBJECT, "The user, or the domain whose users have the restrictions by default.")}
#define VERB_ACCESS_CUSTOMER_PARAM \
    {"customer", PARAM_FLAG, PARAM_OPTION, \
     "Change the customer's own restrictions instead of the provider's. A customer's administrator always does so."}
#define VERB_ACCESS_FORCE_PARAM \
    {"force", PARAM_FLAG, PARAM_OPTION, \
     "Make the change even if access restrictions then lock out the person whose session or token is calling."}
// clang-format on

extern const struct verb_cell verb_access_fields[];
extern const struct verb_cell verb_access_rule_cells[];

/* These functions validate lists of protocols and of networks. The first sets *out to the protocols' bits. */
MUST_CHECK enum err verb_access_protocols_check(struct verb *v, const struct verb_param *p, const char *text,
                                                uint64_t *out);
MUST_CHECK enum err verb_access_networks_check(struct verb *v, const struct verb_param *p, const char *text,
                                               uint64_t *out);

/* A rule's protocols, as the values of the options that set them. A value that is not set is "". */
struct verb_access_words {
    const char *protocols, *allow, *deny;
};

MUST_CHECK enum err verb_access_words_make(struct verb *v, const Pb__AccessRule *rule, struct verb_access_words *out);

/* Outputs a row for each party that has a rule in the setting. */
MUST_CHECK enum err verb_access_rule_rows(struct verb *v, const Pb__Setting *setting);
/* Outputs the restrictions that apply to the owner, as the fields of verb_access_fields. */
MUST_CHECK enum err verb_access_give(struct verb *v, const struct verb_setting_owner *owner);

struct verb_access_edit {
    bool sets_protocols, sets_networks;
    Pb__AccessRule values;
    uint32_t allow, deny; /* These protocols are changed after `values` has been applied. */
    bool force;           /* The caller accepts being locked out. */
};

/* Changes the caller's rule for the owner. Nothing is written if the rule stays the same. Fails with
 * ERR_LOCKED if the change would lock the caller out. */
MUST_CHECK enum err verb_access_change(struct verb *v, const struct verb_setting_owner *owner,
                                       const struct verb_access_edit *edit);

/* Returns the caller's rule in the setting, or an empty rule. The setting may be NULL. */
const Pb__AccessRule *verb_access_own_rule(const struct verb *v, const Pb__Setting *setting);
/* Fails if a process of the cluster would ignore restrictions. */
MUST_CHECK enum err verb_access_require(struct verb *v);
/* Sets the networks of the caller's rule for a user, whose name need only be reserved. Call verb_access_require once
 * before. */
MUST_CHECK enum err verb_access_networks_set(struct verb *v, const char *user, const char *networks);
