/* The server itself as a caller, with an operator's rights. Nobody reads its results, and of its notes it keeps the
 * first failure. */
#pragma once

#include "deploy/admin/verbs/verb.h"

#define VERB_QUIET_WHY_BYTES 512

/* It begins zeroed, but for the way to storage in `verb`, which it borrows: url and tls, or gateways. */
struct verb_quiet {
    struct verb verb;
    struct verb_caller caller;
    bool failed; /* atomic */
    char why[VERB_QUIET_WHY_BYTES];
};

/* As verb_open and verb_close. host: for the audit log. */
MUST_CHECK enum err verb_quiet_open(struct verb_quiet *q, const char *name, const char *host);
void verb_quiet_close(struct verb_quiet *q);
/* The text of the failure, or else that of the error. It lasts until the next failure, which is kept in its place. */
const char *verb_quiet_why(struct verb_quiet *q, enum err e);
