/* Lists of IMAP flags (RFC 5232): texts with spaces between the flags. A list that is made here has only valid flags,
 * and each one once. Flags that do not fit into its buf are left out. */
#pragma once

#include "frontend/sieve/engine/sieve_machine.h"

/* The next word of a list. False at its end. */
bool sieve_flags_next(struct slice *io_rest, struct slice *out);
/* Whether the text is an atom of IMAP (RFC 9051, 9). */
bool sieve_is_atom(struct slice text);
MUST_CHECK enum err sieve_flags_add(struct sieve_call *call, struct buf *list, struct slice flags);

/* The call's tag :flags as a list in the run's arena. NULL without the tag. */
MUST_CHECK enum err sieve_flags_of_tag(struct sieve_call *call, const char **out);

enum sieve_flags_change { SIEVE_FLAGS_SET, SIEVE_FLAGS_ADD, SIEVE_FLAGS_REMOVE };

/* Changes the variable that the call's first argument names, or else the internal one. */
MUST_CHECK enum err sieve_flags_change(struct sieve_call *call, enum sieve_flags_change change,
                                       const struct slice *flags, uint32_t n_flags);

/* Sets the internal variable for a script of the chain: to the flags of the keep so far, or to the message's. */
MUST_CHECK enum err sieve_flags_begin(struct sieve_machine *machine);
/* The internal variable in the run's arena. NULL if no script has changed it. */
MUST_CHECK enum err sieve_flags_now(struct sieve_machine *machine, const char **out);
