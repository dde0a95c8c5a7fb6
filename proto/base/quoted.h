/* The quoted string that mail's grammars share: addresses and phrases (RFC 5322), IMAP and Sieve. */
#pragma once

#include "proto/base/buf.h"

/* Appends the text in double quotes, with a backslash before each double quote and backslash. The caller keeps out the
 * octets that its grammar forbids, such as CR and LF. Fails as buf_append does. */
MUST_CHECK enum err quoted_append(struct buf *out, struct slice text);
