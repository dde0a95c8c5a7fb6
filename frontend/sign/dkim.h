/* Signs outgoing mail with the keys that the directory has for a domain (RFC 6376, RFC 8463), and seals mail that is
 * forwarded (RFC 8617). One signer serves all threads; a message belongs to one fiber at a time. The caller decides in
 * whose name a user may sign. */
#pragma once

#include "proto/base/buf.h"

struct arc_result;
struct backend;
struct dkim_signer;
struct dkim_message;

/* Starts the threads that use the private keys. Close it after the event loops have ended; NULL is fine. */
MUST_CHECK enum err dkim_signer_open(struct backend *b, struct dkim_signer **out);
/* One without threads, for a caller that is on no event loop: it signs on the calling thread. */
MUST_CHECK enum err dkim_signer_open_blocking(struct backend *b, struct dkim_signer **out);
void dkim_signer_close(struct dkim_signer *s);

MUST_CHECK enum err dkim_message_new(struct dkim_signer *s, struct dkim_message **out);
/* A message for dkim_message_seal. Writes to it do not fail; sealing does then. */
MUST_CHECK enum err dkim_message_new_forward(struct dkim_signer *s, struct dkim_message **out);
/* NULL is fine. */
void dkim_message_free(struct dkim_message *m);

/* The message as it will leave, header and body, without dot-stuffing, in pieces of any size. Never blocks.
 * ERR_LIMIT: the fields to sign have more than 1 MiB. */
MUST_CHECK enum err dkim_message_write(struct dkim_message *m, struct slice bytes);

/* The memory that the fields to sign and the keys take so far. */
size_t dkim_message_bytes(const struct dkim_message *m);
/* Names the domain that signs, in either spelling. Call it as early as the domain is known: if it has no keys,
 * later writes cost nothing. Another call may replace the domain only before the first write. Blocks and fails as
 * settings_get does. */
MUST_CHECK enum err dkim_message_set_domain(struct dkim_message *m, const char *domain);

/* Ends the message, and appends the DKIM-Signature fields that go in front of it: about 1.3 KiB, each with its CRLF.
 * Appends nothing without a domain, without keys or without a From field. Blocks the fiber.
 * ERR_OVERLOAD: too many messages wait. ERR_CORRUPT: a key cannot be used. */
MUST_CHECK enum err dkim_message_sign(struct dkim_message *m, struct buf *out);
/* Ends a forwarded message, and gives the ARC set that goes in front of it, valid until the next call. It may be called
 * for several domains, with the same chain, which is sealable, and the same value of our Authentication-Results field.
 * The set is empty if the domain has no RSA key that signs, or if a filter has added a set. Blocks and fails as
 * dkim_message_set_domain and dkim_message_sign do. */
MUST_CHECK enum err dkim_message_seal(struct dkim_message *m, const char *domain, const struct arc_result *arc,
                                      struct slice results, struct slice *out);
