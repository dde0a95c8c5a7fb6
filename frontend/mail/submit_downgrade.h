/* A user's message that was submitted for our own users is stored as it came. When a script redirects it to another
 * server, it has to be downgraded before it is signed: a later conversion would break the signature. Only on a fiber.
 */
#pragma once

#include "frontend/mail/spool/spooled_message.h"

/* Whether it has 8-bit text or a long line. Fails as spooled_read does. */
MUST_CHECK enum err submit_downgrade_needed(const struct spooled_message *mail, bool *out);
/* Writes the converted message to `io`, which is empty. Both begin with the same Return-Path. utf8: it leaves with
 * SMTPUTF8. Fails as spooled_read and spooled_write do. */
MUST_CHECK enum err submit_downgrade(const struct spooled_message *mail, bool utf8, struct spooled_message *io);
