/* Sender Rewriting Scheme: forwarded mail leaves with a reverse path in one of our domains, so that it passes SPF, and
 * bounces to that path find their way back. The key is a setting of the directory, made on first use.
 *
 * Addresses are written as in SMTP, without the angle brackets: a local part that needs quotes has them. Results lie in
 * the arena. Calls block the fiber, and also fail as settings_get does. */
#pragma once

#include "frontend/sign/srs_address.h"

struct backend;

/* The reverse path for mail of `sender` that our `domain` forwards. It is ASCII, and its local part has 64 octets at
 * most: a sender that does not fit is kept in the directory. The null path stays as it is. With two errors the mail
 * should leave with the null path. ERR_INVAL: no mail can go back to the sender or to the domain. ERR_LIMIT: the sender
 * neither fits nor can be kept. */
MUST_CHECK enum err srs_forward(struct backend *b, const char *sender, const char *domain, struct arena *arena,
                                const char **out);

struct srs_forwarder {
    const char *domain;
    struct srs_owner owner;
};

/* The same for a private forward, whose address also names its owner. Needs FEATURE_PRIVATE_FORWARDS. */
MUST_CHECK enum err srs_forward_private(struct backend *b, const char *sender, const struct srs_forwarder *by,
                                        struct arena *arena, const char **out);

/* Where a bounce to `recipient`, an address in one of our domains, goes. ERR_NOTFOUND, at once: it is no SRS address.
 * ERR_AUTH: we did not make it. ERR_EXPIRED: it is older than 21 days. */
MUST_CHECK enum err srs_reverse(struct backend *b, const char *recipient, struct arena *arena, const char **out);
