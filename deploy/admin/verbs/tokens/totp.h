/* A user's second factor for the console. Addresses are as they are stored. These report a wrong code. */
#pragma once

#include "deploy/admin/verbs/tokens/token.h"

MUST_CHECK enum err verb_totp_is_on(struct verb *v, const char *address, bool *out);
/* Makes a secret, which counts from verb_totp_confirm on. */
MUST_CHECK enum err verb_totp_begin(struct verb *v, const char *address, char out[TOTP_SECRET_SYMBOLS + 1]);
/* ERR_INVAL: the code is wrong. ERR_NOTFOUND: no secret waits. */
MUST_CHECK enum err verb_totp_confirm(struct verb *v, const char *address, const char *code);
/* Uses the code up. ERR_AUTH: it is wrong, or was used. ERR_THROTTLED: too many were. */
MUST_CHECK enum err verb_totp_take(struct verb *v, const char *address, const char *code);
/* ERR_NOTFOUND. */
MUST_CHECK enum err verb_totp_remove(struct verb *v, const char *address);
