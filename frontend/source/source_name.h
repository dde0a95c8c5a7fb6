/* The name with which a master logs in for an account where the source knows no authzid (Source.login_format). Pure. */
#pragma once

#include "proto/base/buf.h"

#define SOURCE_NAME_BYTES_MAX 8192

/* Appends the name and a NUL. ERR_INVAL, with a reason: the format has an unknown code or does not name the user, or
 * the user's name has a character that could make it stand for another account. ERR_LIMIT, ERR_NOMEM. */
MUST_CHECK enum err source_name_write(const char *format, const char *master, const char *user, struct buf *out,
                                      struct buf *why);
