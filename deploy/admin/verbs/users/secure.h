/* The steps that `user secure`, `user leave` and the handover of a mailbox share. Each finds one kind of access that
 * somebody may have left, adds it to the result if `first_pass` is set, and ends it. Each may reset the arena. */
#pragma once

#include "deploy/admin/verbs/suspended/suspended.h"
#include "deploy/admin/verbs/verb.h"

struct verb_secure {
    struct account_ref user;
    bool all_scripts; /* All scripts are turned off, and not only those that pass mail on. */
    bool suspends;    /* The forward, the scripts and the created tokens are suspended, so that they can return. */
    Pb__SuspendedItem__Reason reason;
    bool dry_run;
    bool first_pass;
    bool external;                /* An external service authenticates the user. */
    Pb__Credentials *credentials; /* The new password, outside the arena. NULL: the user gets none. */
    size_t found;                 /* The number of things that this pass has ended. */
};

extern const struct verb_cell verb_secure_token_cells[];

/* Resets `found`, and updates the user's shard, because the account may have moved. ERR_NOTFOUND: the account has lost
 * its address. */
MUST_CHECK enum err verb_secure_pass_begin(struct verb *v, struct verb_secure *s);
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

/* Suspends the forward, the scripts that pass mail on and the shares, and turns the automatic reply off. */
MUST_CHECK enum err verb_secure_mail(struct verb *v, struct verb_secure *s);
MUST_CHECK enum err verb_secure_vacation(struct verb *v, struct verb_secure *s);
MUST_CHECK enum err verb_secure_scripts(struct verb *v, struct verb_secure *s);
