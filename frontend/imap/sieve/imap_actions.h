/* Carries out what a script has decided for a message that is in a mailbox (RFC 6785, 3). Copies come first, then
 * redirects and generated messages, and last the message's own flags: a message that is not kept gets \Deleted only
 * when all else has been done. These writes fire no script. */
#pragma once

#include "frontend/imap/sieve/imap_mail.h"
#include "frontend/sieve_host/script_host.h"

struct imap_outcome {
    bool acted;          /* something was stored, sent or changed */
    const char *problem; /* one line for the script's author; NULL: none */
};

struct imap_actions {
    struct imap_mail *mail;
    struct script_host *host; /* its arena takes what is allocated */
    const struct sieve_job *job;
    const struct sieve_result *result;
    struct imap_outcome *outcome;
};

/* Stops at the first action that fails, and the message is then kept. The outcome says what was done, also after an
 * error, and names the action. */
MUST_CHECK enum err imap_actions_do(const struct imap_actions *a);
