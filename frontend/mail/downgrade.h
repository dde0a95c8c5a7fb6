/* Gives a message the form that every server takes: 7-bit, in lines of at most 998 octets (RFC 6152, 3; RFC 5321,
 * 4.5.3.1.6). What a reader decodes stays the same, and a message that has this form keeps its octets.
 *
 * - A body without an encoding gets quoted-printable or base64. Its header comes first and has to say so, and so such a
 *   body waits in a spool until it has ended.
 * - A body with an encoding, a preamble and an epilogue are repaired line by line as they stream.
 * - A uuencoded body keeps its encoding. Without `keep_signed`, the 8-bit octets of its "begin" line are replaced.
 * - Header fields are encoded and folded (proto/message/fold.h), also those of parts and attached messages.
 *
 * Resumable at every byte; it blocks only where `write` does, and lets other fibers run during a large part. What the
 * parser would not look into passes as it is. */
#pragma once

#include "frontend/mail/spool/spool.h"

struct downgrade_config {
    enum err (*write)(void *user, struct slice bytes);
    void *user;
    struct spool_place *place;
    bool utf8;        /* the message goes with SMTPUTF8, so its own header may keep 8-bit text */
    bool keep_signed; /* multipart/signed and a message with a DKIM-Signature pass as they are */
};

struct downgrade;

MUST_CHECK enum err downgrade_new(const struct downgrade_config *cfg, struct downgrade **out);
/* Takes NULL. */
void downgrade_free(struct downgrade *d);
/* These two fail as `write` and the spool do. After an error, and after the finish, only free may follow. */
MUST_CHECK enum err downgrade_feed(struct downgrade *d, struct slice in);
MUST_CHECK enum err downgrade_finish(struct downgrade *d);
/* All of these steps, for a message that is at hand. */
MUST_CHECK enum err downgrade_whole(const struct downgrade_config *cfg, struct slice message);
/* What it takes of memory now. */
size_t downgrade_memory(const struct downgrade *d);
