/* Generated messages that no command writes, since the caller decides whether they are sent. They lie in the arena.
 * ERR_NOMEM. */
#pragma once

#include "frontend/sieve/sieve.h"

/* Tells the sender of a REJECT action (RFC 5429, 2.2.1). ERR_NOTFOUND: the sender is null, or no address. */
MUST_CHECK enum err sieve_notice_refusal(const struct sieve_facts *facts, const struct sieve_message *message,
                                         const struct sieve_action *reject, struct arena *arena,
                                         struct sieve_generated *out);
/* The same notice if facts->to has only passed the message on. It comes from MAILER-DAEMON, and names neither the owner
 * nor the owner's domain, unless facts->to is in that domain. */
MUST_CHECK enum err sieve_notice_hidden_refusal(const struct sieve_facts *facts, const struct sieve_message *message,
                                                const struct sieve_action *reject, struct arena *arena,
                                                struct sieve_generated *out);
/* The same notice for the user whose forward has led the message here. facts->from is that user's address. */
MUST_CHECK enum err sieve_notice_forward_refusal(const struct sieve_facts *facts, const struct sieve_message *message,
                                                 const struct sieve_action *reject, struct arena *arena,
                                                 struct sieve_generated *out);

/* The provider's name for From, and the lines that end the text. Both may be empty. */
struct sieve_notice_brand {
    struct slice name;
    struct slice signature;
};

/* Tells the owner that a script has failed on a message, which was kept. It goes to nobody: its fcc is a keep. Its
 * duplicate record is the same for the same problem of the same program. */
MUST_CHECK enum err sieve_notice_problem(const struct sieve_facts *facts, const struct sieve_message *message,
                                         const struct sieve_script *script, const struct sieve_problem *problem,
                                         struct sieve_notice_brand brand, struct arena *arena,
                                         struct sieve_generated *out);
