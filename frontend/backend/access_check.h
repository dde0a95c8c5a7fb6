/* Asks the directory whether a login may use its protocol from its network (proto/schema/access.proto). */
#pragma once

#include "frontend/backend/backend.h"
#include "proto/schema/access.pb-c.h"

/* The reply for a client whose credentials are right. */
#define ACCESS_REFUSAL_TEXT "This account may not use this protocol, or may not log in from this network"

/* Returns the question to ask the directory about a login. The question points into both arguments. */
Pb__AccessQuestion access_question_of(const char *user, const struct login_grant *grant);
/* Sets *out to whether the login is allowed. The answer may be a second old. Blocks the fiber, and fails as
 * backend_call does. */
MUST_CHECK enum err backend_access_check(struct backend *b, const char *user, const struct login_grant *grant,
                                         bool *out);
