/* These functions decide whether a customer's request would free a user or a domain from a rule of the provider. They
 * are the BINDS column of setting_kinds.def. Pure. */
#pragma once

#include "proto/settings/setting_kind.h"

bool provider_access_is_evaded(const struct setting_replacement *r);
bool provider_journal_is_evaded(const struct setting_replacement *r);
bool provider_limits_are_evaded(const struct setting_replacement *r);
bool provider_sharing_is_evaded(const struct setting_replacement *r);
bool provider_scripts_are_evaded(const struct setting_replacement *r);
