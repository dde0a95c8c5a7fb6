/* Shared by addheader and deleteheader (RFC 5293). */
#pragma once

#include "frontend/sieve/calls/mail_call.h"

#define SIEVE_HEADER_BYTES_MAX (1024 * 1024)
#define SIEVE_FIELD_NAME_BYTES_MAX 255

/* Fails unless the call's first argument is the name of a field. In `check`, one with variables passes. */
MUST_CHECK enum err sieve_edit_name_check(struct sieve_call *call);

/* Whether it is an Authentication-Results field in our name. value: as it is written. */
bool sieve_edit_is_our_results(const struct sieve_call *call, struct slice name, struct slice value);

/* Appends a field with its CRLF, in 7 bits and in lines that mail allows. The value may be any bytes. Its ends are
 * trimmed and its line ends become spaces; words that need it are encoded (RFC 2047), and the others stay as they are,
 * so that an address beside a name is still an address. Errors are those of the buf. */
MUST_CHECK enum err sieve_edit_field_write(struct slice name, struct slice value, struct buf *out);
