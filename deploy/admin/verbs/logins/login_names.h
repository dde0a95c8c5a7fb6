/* Finds the user of a login. */
#pragma once

#include "deploy/admin/verbs/verb.h"

/* The user who has this address, or else this login name, in the arena. ERR_NOTFOUND. Needs FEATURE_LOGIN_NAMES. */
MUST_CHECK enum err verb_login_user_find(struct verb *v, const char *name, const Pb__ResolvedTarget **out);
