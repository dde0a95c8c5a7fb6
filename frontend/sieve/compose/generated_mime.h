/* The body of a generated message that a script gives as a MIME entity (RFC 5230, 4.4). */
#pragma once

#include "proto/base/buf.h"

/* Appends the entity's Content- fields, the empty line and its body. Its other fields are left out. A single part that
 * is not 7-bit gets encoded; a multipart stays as it is, and may make the generated message 8-bit. ERR_INVAL: *out_why
 * is a static text for the script's author. Other errors are those of the buffer. */
MUST_CHECK enum err generated_put_entity(struct buf *out, struct slice entity, const char **out_why);
