/* The texts that a condition of a simple rule compares a header field with. It does no I/O.
 *
 * A message may spell an internationalised domain in Unicode or with "xn--" (RFC 5890), and Sieve compares only text.
 * So a condition that names such a domain gets a key for each spelling. */
#pragma once

#include "proto/base/arena.h"

#define RULE_KEYS_MAX 6

/* The first key is the text as the user wrote it. */
struct rule_keys {
    struct slice list[RULE_KEYS_MAX];
    size_t n;
};

/* For a text that a field contains, and that may be an address, a domain or a part of one. The keys are stored in the
 * arena or in the text. ERR_NOMEM. */
MUST_CHECK enum err rule_keys_of_text(struct arena *a, struct slice text, struct rule_keys *out);
/* For the keys of rule_keys_of_text. If they have the form `Name <address`, this adds each with the name in quotes, or
 * without the quotes that it has, since senders write both (RFC 5322, section 3.4). ERR_NOMEM. */
MUST_CHECK enum err rule_keys_add_name_spelling(struct arena *a, struct rule_keys *io);
/* For a valid address, which is compared in the spelling that Sieve's `address` test gives it, or for "@domain", whose
 * keys have no "@". ERR_NOMEM. */
MUST_CHECK enum err rule_keys_of_address(struct arena *a, const char *address, struct rule_keys *out);
