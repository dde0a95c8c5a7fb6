/* Whether a message is one that a person has written to the owner, so that vacation may answer it (RFC 5230, 4.5 and
 * 4.6; RFC 3834, 2). */
#pragma once

#include "frontend/sieve/calls/generated_call.h"

/* The host is asked about so many of a message's recipients, if none is known to be the owner without it. */
#define GENERATED_RECIPIENTS_ASKED_MAX 8

/* Why the message comes from a list or a program, in words for the trace; NULL if nothing says so. The sender has no
 * tags (generated_sender.h). */
const char *generated_why_impersonal(struct slice sender, struct slice header);

/* The owner's addresses are facts.owner, those of the tag :addresses, and those that the host allows. */
MUST_CHECK enum err generated_is_from_owner(struct sieve_call *call, struct slice sender, bool *out_is);
/* One that is in To, Cc, Bcc or their Resent- fields; empty if there is none. It lives as long as the call. */
MUST_CHECK enum err generated_find_addressee(struct sieve_call *call, struct slice *out);
