/* A user's login names. Addresses are as they are stored. */
#pragma once

#include "deploy/admin/verbs/verb.h"

/* In the arena. */
MUST_CHECK enum err verb_login_names_get(struct verb *v, const char *user, struct verb_texts *out);
/* Replaces them. ERR_EXISTS: another user has one of them. */
MUST_CHECK enum err verb_login_names_set(struct verb *v, const char *user, struct verb_texts names);
/* The user who has this address, or else this login name, in the arena. ERR_NOTFOUND. Needs FEATURE_LOGIN_NAMES. */
MUST_CHECK enum err verb_login_user_find(struct verb *v, const char *name, const Pb__ResolvedTarget **out);
/* In the same order and spelling. */
bool verb_login_names_same(struct verb_texts a, struct verb_texts b);
