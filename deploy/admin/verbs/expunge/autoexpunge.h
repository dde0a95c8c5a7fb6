/* This module shows and changes the rules by which old mail is removed from Trash, Junk and other folders. The
 * functions report their failures. */
#pragma once

#include "deploy/admin/verbs/directory/setting_owner.h"
#include "proto/mail/autoexpunge.h"

#define VERB_AUTOEXPUNGE_KIND PB__SETTING_KIND__SETTING_AUTOEXPUNGE
#define VERB_AUTOEXPUNGE_NEVER "never"
#define VERB_AUTOEXPUNGE_USAGE "(USER | DOMAIN | --all)"
#define VERB_AUTOEXPUNGE_ROUTES(method)                                                                                \
    method " /v1/autoexpunge, " method " /v1/domains/{domain}/autoexpunge, " method " /v1/users/{address}/autoexpunge"

// clang-format off
#define VERB_AUTOEXPUNGE_OWNER_PARAMS \
    {VERB_SETTING_OWNER_PARAM(PARAM_OPTIONAL_SUBJECT, "The user or the domain that the rules are for."), \
     .excludes = "all"}, \
    {"all", PARAM_FLAG, PARAM_OPTION, "Select the rules for all users.", .role = ROLE_PROVIDER, \
     .summary = "Select the rules for all users. This is the default if no user or domain is named."}
// clang-format on

extern const struct verb_cell verb_autoexpunge_fields[];
extern const struct verb_cell verb_autoexpunge_rule_cells[];

/* Validates a parameter that is an age. Sets *out_ms to its milliseconds, or to 0 for `never`. */
MUST_CHECK enum err verb_autoexpunge_age_check(struct verb *v, const struct verb_param *p, const char *text,
                                               uint64_t *out_ms);
/* Looks up what VERB_AUTOEXPUNGE_OWNER_PARAMS name. */
MUST_CHECK enum err verb_autoexpunge_owner(struct verb *v, struct verb_setting_owner *out);

/* Formats an age as the parameters accept it, in the arena. Returns NULL if there is no memory. */
const char *verb_autoexpunge_age_words(struct verb *v, uint64_t ms);
/* Returns "trash", "junk" or "mailbox". */
const char *verb_autoexpunge_folder_kind(const Pb__AutoexpungeRule *rule);
/* Outputs a row for each rule of the setting, which may be NULL. */
void verb_autoexpunge_rule_rows(struct verb *v, const Pb__Setting *setting);
/* Outputs the rules that apply to the owner, as the fields of verb_autoexpunge_fields. */
MUST_CHECK enum err verb_autoexpunge_give(struct verb *v, const struct verb_setting_owner *owner);

/* Sets or removes the rule for Trash, for Junk or for one named folder. */
struct verb_autoexpunge_edit {
    uint32_t use;
    const char *mailbox; /* The name is empty in a rule for Trash or Junk. */
    bool remove;
    uint64_t age_ms;
};

#define AUTOEXPUNGE_EDITS_MAX (AUTOEXPUNGE_RULES_MAX + 3)

struct verb_autoexpunge_edits {
    struct verb_autoexpunge_edit list[AUTOEXPUNGE_EDITS_MAX];
    size_t n;
    bool replaces_mailboxes; /* The rules for all mailboxes that the list does not name are removed. */
};

/* Nothing is written if the owner's rules stay the same. */
MUST_CHECK enum err verb_autoexpunge_change(struct verb *v, const struct verb_setting_owner *owner,
                                            const struct verb_autoexpunge_edits *edits);
