/* The search filter for a user. In its pattern %u stands for the address, %n for its local part, %d for its domain,
 * and %% for a percent sign. Pure. */
#pragma once

#include "proto/base/buf.h"

/* It has no other letters behind a "%", and tells the users of a domain apart. */
bool ldapd_filter_valid(const char *pattern);
/* Whether a valid pattern can find one entry for the same local part in different domains. */
bool ldapd_filter_ignores_domain(const char *pattern);
/* Appends the filter. The user's text is escaped (RFC 4515, 3), so it is only ever a value. ERR_INVAL: the pattern is
 * not valid. ERR_LIMIT, ERR_NOMEM. */
MUST_CHECK enum err ldapd_filter_write(const char *pattern, struct slice user, struct buf *out);
