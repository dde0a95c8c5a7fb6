/* The steps of `user secure`. Each finds one kind of thing that a thief may have left, gives it as a part of the result
 * in the first pass, and ends it. Each may reset the arena. */
#pragma once

#include "deploy/admin/verbs/verb.h"

struct verb_secure {
    struct account_ref user;
    bool all_scripts; /* are switched off, and not only those that send mail */
    bool dry_run;
    bool first_pass;
    bool external;                /* another server lets the user in, whatever is stored here */
    Pb__Credentials *credentials; /* the new password, outside the arena; NULL: the user gets none */
    size_t found;                 /* things to end, in this pass */
};

extern const struct verb_cell verb_secure_token_cells[];

/* After the first pass: ends the sessions, waits for that and runs another pass, until one has found nothing. */
typedef enum err (*verb_secure_pass)(struct verb *v, struct verb_secure *s, void *user);
MUST_CHECK enum err verb_secure_repeat(struct verb *v, struct verb_secure *s, verb_secure_pass pass, void *user);

/* --- secure_logins.c --- */

/* The console's sessions, sign-in links, and the API's tokens. */
MUST_CHECK enum err verb_secure_tokens(struct verb *v, struct verb_secure *s);
/* The password and the application passwords. It disables a user who is `external`. */
MUST_CHECK enum err verb_secure_passwords(struct verb *v, struct verb_secure *s);
MUST_CHECK enum err verb_secure_totp(struct verb *v, struct verb_secure *s);

/* --- secure_mail.c --- */

MUST_CHECK enum err verb_secure_forward(struct verb *v, struct verb_secure *s);
MUST_CHECK enum err verb_secure_vacation(struct verb *v, struct verb_secure *s);
MUST_CHECK enum err verb_secure_scripts(struct verb *v, struct verb_secure *s);
