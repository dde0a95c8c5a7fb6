#pragma once

#include "deploy/admin/verbs/users/secure.h"

/* The step of `user secure` that removes the recovery address and all links. */
MUST_CHECK enum err verb_secure_recovery(struct verb *v, struct verb_secure *s);
