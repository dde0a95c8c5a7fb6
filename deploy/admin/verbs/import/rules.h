/* The rules that an account file carries, so that no export and import frees a user from them. They are the kinds of
 * setting that bind a user (proto/settings/setting_kinds.def), in the form that `apply` has for them. */
#pragma once

#include "deploy/admin/verbs/apply/state.h"

/* Returns the list of `apply` that has this name, or STATE_KINDS if there is none or if it does not bind a user. */
enum state_kind verb_import_rule_find(const char *name);

/* Adds the rules of a domain and its users to the object `io`. With "", it adds those of all domains. Each key is an
 * address as an entry has it, or "@domain". Each value is an object with a member for each of the owner's rules. */
MUST_CHECK enum err verb_import_rules_read(struct verb *v, const char *domain, json_t *io);
