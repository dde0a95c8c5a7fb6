/* The texts that a condition of a simple rule compares a header field with. It does no I/O.
 *
 * A message may spell an internationalised domain in Unicode or with "xn--" (RFC 5890), and Sieve compares only text.
 * So a condition that names such a domain gets a key for each spelling. */
#pragma once

#include "proto/base/arena.h"

#define RULE_KEYS_MAX 3

/* The first key is the text as the user wrote it. */
struct rule_keys {
    struct slice list[RULE_KEYS_MAX];
    size_t n;
};

/* For a text that a field contains, and that may be an address, a domain or a part of one. The keys are stored in the
 * arena or in the text. ERR_NOMEM. */
MUST_CHECK enum err rule_keys_of_text(struct arena *a, struct slice text, struct rule_keys *out);
/* For a valid address, which is compared in the spelling that Sieve's `address` test gives it, or for "@domain", whose
 * keys have no "@". ERR_NOMEM. */
MUST_CHECK enum err rule_keys_of_address(struct arena *a, const char *address, struct rule_keys *out);
