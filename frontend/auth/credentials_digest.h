/* Recognises the text that a password was imported from (ImportDigest), so that `account import --update` need not hash
 * a clear password, and does not put back a hash that a login has replaced.
 *
 * Whoever steals the store can test guesses against the digest. For a text with a salt that means guessing the salt
 * too, which the store no longer has. A clear password or an unsalted hash has no such protection, so its digest needs
 * a key that the cluster never sees, or else one that takes an Argon2id hash for each guess. */
#pragma once

#include "frontend/auth/credentials.h"
#include "proto/base/arena.h"
#include "proto/base/rng.h"
#include "proto/schema/login.pb-c.h"

/* All zero: no key. */
struct digest_key {
    uint64_t id;
    uint8_t bytes[CREDENTIALS_KEY_BYTES];
};

/* As a key's id: the key is the text's own Argon2id. The ids of secrets are odd. */
#define DIGEST_KEY_STRETCHED 2

struct digest_key digest_key_of(struct slice secret);
/* In the arena. ERR_NOMEM. */
MUST_CHECK enum err credentials_digest_make(const struct digest_key *key, struct slice text, struct rng *rng,
                                            struct arena *arena, Pb__ImportDigest **out);

enum digest_match {
    DIGEST_UNKNOWN, /* there is no digest, or it was made with another key */
    DIGEST_SAME,
    DIGEST_OTHER
};
/* d may be NULL. One that was made without a secret is compared whatever `key` is. */
enum digest_match credentials_digest_compare(const Pb__ImportDigest *d, const struct digest_key *key,
                                             struct slice text);
