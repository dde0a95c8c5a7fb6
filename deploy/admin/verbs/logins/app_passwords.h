/* An account's application passwords. */
#pragma once

#include "deploy/admin/verbs/calls/call.h"

/* Finds and reads the user. Reports its failure. In the arena. */
MUST_CHECK enum err verb_app_passwords_read(struct verb *v, const char *address, const Pb__ResolvedTarget **out_user,
                                            const Pb__Credentials **out);
/* Sends the request for this user, with its line for the audit log. */
MUST_CHECK enum err verb_app_password_set(struct verb *v, const Pb__ResolvedTarget *user, Pb__OpAppPasswordSet *op);
