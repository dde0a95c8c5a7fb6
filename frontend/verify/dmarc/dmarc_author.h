/* The domain of a message's author (RFC 9989, 5.3.1). DMARC protects the address that the reader sees, so a header has
 * an author only if mail programs, which parse From in many ways, cannot find another domain in it than our ENVELOPE
 * does. A name that stands properly beside the address may say anything. A sloppy name may have other domains, which
 * the caller must check too. Pure. */
#pragma once

#include "frontend/verify/verdict.h"
#include "proto/base/arena.h"

/* header: the fields, each with its CRLF. Domains are spelled as in DNS; they are all that is left in the arena.
 *
 * ERR_NOTFOUND: From plainly has no domain ("MAILER-DAEMON", an empty group, an address literal).
 * ERR_PROTOCOL: the author is ambiguous, and *out_why has a few static words. ERR_NOMEM. */
MUST_CHECK enum err dmarc_author(struct slice header, struct arena *arena, const char **out_domain,
                                 struct dmarc_others *out_others, const char **out_why);
