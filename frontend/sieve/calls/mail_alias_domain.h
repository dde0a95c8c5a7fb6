/* The environment items "vnd.pillarbox.from.ADDRESS" and "vnd.pillarbox.to.ADDRESS". They tell whether From, or To or
 * Cc, has an address that alias domains make equal to ADDRESS, which may also be "@domain".
 *
 * Simple rules use them. An unknown item only makes its test false (RFC 5183, 4), so those scripts still run on
 * frontends and servers that lack the items. */
#pragma once

#include "frontend/sieve/engine/sieve_command.h"

/* Sets *out to "yes" or "no", or to NULL if the name is not one of these items. */
MUST_CHECK enum err sieve_alias_domain_item(struct sieve_call *call, struct slice name, const char **out);
