/* A user's second factor for the console. Addresses are as they are stored. These report a wrong code. */
#pragma once

#include "deploy/admin/verbs/tokens/token.h"

#define VERB_RECOVERY_CODES 10

struct verb_totp {
    bool on;
    size_t recovery_codes; /* that have not been used */
};

MUST_CHECK enum err verb_totp_read(struct verb *v, const char *address, struct verb_totp *out);
MUST_CHECK enum err verb_totp_is_on(struct verb *v, const char *address, bool *out);
/* Makes a secret, which counts from verb_totp_confirm on. */
MUST_CHECK enum err verb_totp_begin(struct verb *v, const char *address, char out[TOTP_SECRET_SYMBOLS + 1]);
/* Ends the user's sessions and sign-in links, but for the caller's. ERR_INVAL: the code is wrong. ERR_NOTFOUND: no
 * secret waits. */
MUST_CHECK enum err verb_totp_confirm(struct verb *v, const char *address, const char *code);
/* Uses up a code of the authenticator, or a recovery code. ERR_AUTH: it is NULL, wrong, or used. ERR_THROTTLED: too
 * many were. */
MUST_CHECK enum err verb_totp_take(struct verb *v, const char *address, const char *code);
/* Replaces all recovery codes. The new ones lie in the arena. ERR_NOTFOUND: the user has no second factor. */
MUST_CHECK enum err verb_totp_recovery_codes_make(struct verb *v, const char *address, char *out[VERB_RECOVERY_CODES]);
/* Restricts mail programs to application passwords, or ends that. ERR_NOTFOUND: the first needs a second factor. */
MUST_CHECK enum err verb_totp_restrict(struct verb *v, const char *address, bool only);
/* The recovery codes and the restriction go with it. ERR_NOTFOUND. */
MUST_CHECK enum err verb_totp_remove(struct verb *v, const char *address);
