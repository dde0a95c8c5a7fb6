/* The lists of a document whose entries are settings. Each entry is named after its user, domain or tenant. */
#pragma once

#include "deploy/admin/verbs/apply/state.h"

/* Returns the definition of a kind from STATE_SETTINGS on. */
const struct state_kind_def *verb_state_setting_def(enum state_kind kind);
