/* Shared by the commands and tests that name mailboxes and metadata. */
#pragma once

#include "frontend/sieve/engine/sieve_command.h"

/* These look at the constant strings of an argument, and so at all of them in a run. */
MUST_CHECK enum err sieve_mailbox_names_check(struct sieve_call *call, const struct sieve_argument *names);
MUST_CHECK enum err sieve_special_uses_check(struct sieve_call *call, const struct sieve_argument *uses);

/* Asks the host. out->name is NULL if there is no such mailbox. */
MUST_CHECK enum err sieve_mailbox_find(struct sieve_call *call, enum sieve_mailbox_by by, struct slice text,
                                       struct sieve_mailbox *out);
/* Whether each string finds a mailbox. */
MUST_CHECK enum err sieve_mailboxes_exist(struct sieve_call *call, enum sieve_mailbox_by by,
                                          const struct sieve_argument *texts, bool *out_result);

/* The tests of RFC 5490, 3 and 4. A mailbox of NULL is the server. */
MUST_CHECK enum err sieve_metadata_match(struct sieve_call *call, const struct sieve_argument *mailbox,
                                         struct slice entry, const struct sieve_argument *keys, bool *out_result);
MUST_CHECK enum err sieve_metadata_exist(struct sieve_call *call, const struct sieve_argument *mailbox,
                                         const struct sieve_argument *entries, bool *out_result);
