/* What the commands that send a generated message have in common. Errors are those of a command (sieve_command.h). */
#pragma once

#include "frontend/sieve/compose/generated.h"
#include "frontend/sieve/engine/sieve_command.h"

#define GENERATED_STEPS_PER_BYTE 16 /* of text that is parsed or written */

/* :from, and :fcc (RFC 8580). A command that has them also has sieve_tags_copy. */
extern const struct sieve_tag generated_tags[];

/* For `check`: these tags. */
MUST_CHECK enum err generated_call_check(struct sieve_call *call);

/* The tag's string; empty if it is not given. */
struct slice generated_call_text(const struct sieve_call *call, const char *tag);
/* Whether the owner may send from the address. It may ask the host. */
MUST_CHECK enum err generated_call_may_use(struct sieve_call *call, struct slice address, bool *out_may);
/* The author of the generated message: :from, or without it `usual`. An address that the owner may not use gives way to
 * the owner's, since the message gets signed. The texts lie in the run's arena. */
MUST_CHECK enum err generated_call_author(struct sieve_call *call, struct slice usual, struct sieve_given_address *out);
/* Whether a program has written the message, by Auto-Submitted (RFC 3834, 5). */
bool generated_is_auto_submitted(struct slice header);
/* Adds the action, with this text and the copy that :fcc asks for. */
MUST_CHECK enum err generated_call_send(struct sieve_call *call, struct sieve_generated generated,
                                        const struct buf *text);
