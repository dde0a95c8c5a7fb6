/* The value of ORCPT (RFC 3461, 4.2) for an address, and back. */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/err.h"

/* "rfc822;" and the address as xtext. "" if it has no ASCII spelling, or the value would be too long. */
MUST_CHECK enum err orcpt_of_address(struct arena *arena, const char *address, char **out);

/* What follows the type, decoded. It need not be a valid address. */
MUST_CHECK enum err orcpt_address(struct arena *arena, const char *orcpt, char **out);
