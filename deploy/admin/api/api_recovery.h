#pragma once

#include "deploy/admin/verbs/context/def.h"

/* The routes below /v1/recovery, for people who cannot sign in. Ends with NULL. */
extern const struct verb_def *const api_recovery_verbs[];
