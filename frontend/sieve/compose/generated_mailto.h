/* A mailto URI (RFC 6068) as the method of a notification (RFC 5436). */
#pragma once

#include "frontend/sieve/mail/mail_address.h"

#define MAILTO_ADDRESSES_MAX 8 /* of all roles together */
#define MAILTO_FIELDS_MAX 16
#define MAILTO_STEPS(uri) (1000 + 16 * (uint64_t)(uri).n) /* of parsing one */

enum mailto_role { MAILTO_TO, MAILTO_CC, MAILTO_BCC, MAILTO_REPLY_TO, MAILTO_ROLES };

struct mailto_addresses {
    struct sieve_given_address all[MAILTO_ADDRESSES_MAX];
    size_t n;
};

struct mailto_field {
    const char *name;
    struct slice value;
};

/* Values are decoded, and may be any bytes. Of further fields it has those that are safe and plain text: Keywords,
 * Comments, In-Reply-To, References and X-. The others are ignored. */
struct mailto {
    struct mailto_addresses addresses[MAILTO_ROLES];
    struct slice subject;
    struct slice body; /* p is NULL if it is not given */
    struct mailto_field fields[MAILTO_FIELDS_MAX];
    size_t n_fields;
};

bool mailto_is_scheme_of(struct slice uri);
/* The texts lie in the arena. It may have no recipient. ERR_INVAL: *out_why is a static text for the script's author.
 * ERR_NOMEM. */
MUST_CHECK enum err mailto_parse(struct slice uri, struct arena *arena, struct mailto *out, const char **out_why);

/* Whether mailto_parse takes it. ERR_NOMEM. */
MUST_CHECK enum err mailto_is_valid(struct slice uri, bool *out_valid);
