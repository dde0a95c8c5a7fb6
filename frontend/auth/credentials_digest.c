#include "frontend/auth/credentials_digest.h"

#include "proto/base/bytes.h"

#define SALT_BYTES 8
#define DIGEST_BYTES 32

struct made_digest {
    Pb__ImportDigest message;
    uint8_t salt[SALT_BYTES];
    uint8_t digest[DIGEST_BYTES];
};

/* The salt takes the place of the account, whose id is not known before it is made. */
static void digest_compute(const struct digest_key *key, const uint8_t *salt, struct slice text, uint8_t *out)
{
    credentials_fingerprint(key->bytes, (struct account_id){get_be64(salt)}, text, out);
}

static enum err digest_of_text(struct digest_key key, const uint8_t *salt, struct slice text, uint8_t *out)
{
    if (key.id == DIGEST_KEY_STRETCHED) {
        TRY(credentials_stretch(text, slice_make(salt, SALT_BYTES), key.bytes));
    }
    digest_compute(&key, salt, text, out);
    return OK;
}

struct digest_key digest_key_of(struct slice secret)
{
    static const uint8_t no_salt[SALT_BYTES] = {0};
    struct digest_key key = {.id = 0};
    uint8_t id[DIGEST_BYTES];
    credentials_key(secret, key.bytes);
    digest_compute(&key, no_salt, slice_str(""), id);
    key.id = get_le64(id) | 1;
    return key;
}

enum err credentials_digest_make(const struct digest_key *key, struct slice text, struct rng *rng, struct arena *arena,
                                 Pb__ImportDigest **out)
{
    struct made_digest *d = arena_alloc(arena, sizeof(*d));
    TRY_ALLOC(d);
    rng_fill(rng, d->salt, sizeof(d->salt));
    TRY(digest_of_text(*key, d->salt, text, d->digest));
    pb__import_digest__init(&d->message);
    d->message.salt = (ProtobufCBinaryData){sizeof(d->salt), d->salt};
    d->message.digest = (ProtobufCBinaryData){sizeof(d->digest), d->digest};
    d->message.key = key->id;
    *out = &d->message;
    return OK;
}

enum digest_match credentials_digest_compare(const Pb__ImportDigest *d, const struct digest_key *key, struct slice text)
{
    uint8_t digest[DIGEST_BYTES];
    if (d == NULL || d->salt.len != SALT_BYTES || d->digest.len != DIGEST_BYTES) {
        return DIGEST_UNKNOWN;
    }
    const struct digest_key without_secret = {.id = d->key};
    if (d->key == 0 || d->key == DIGEST_KEY_STRETCHED) {
        key = &without_secret;
    }
    if (d->key != key->id || digest_of_text(*key, d->salt.data, text, digest) != OK) {
        return DIGEST_UNKNOWN;
    }
    if (memcmp(digest, d->digest.data, sizeof(digest)) != 0) {
        return DIGEST_OTHER;
    }
    return DIGEST_SAME;
}
