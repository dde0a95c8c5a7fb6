/* Open challenges. All of them lie in one setting, so that a frontend needs one read to answer any request. */
#pragma once

#include "frontend/acme/acme_state.h"

/* Returns when all frontends answer it. */
MUST_CHECK enum err acme_challenge_open(struct acme *a, const char *token, const char *answer);
void acme_challenge_close(struct acme *a, const char *token);
/* Opens our own challenge anew before the old one expires. */
MUST_CHECK enum err acme_self_check_refresh(struct acme *a);
/* OK: HTTP to this name reaches one of the cluster's frontends. Otherwise `why` says what it met. */
MUST_CHECK enum err acme_name_points_here(struct acme *a, const char *name, struct buf *why);
