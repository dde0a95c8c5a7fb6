#include "frontend/verify/dkim/rsa_keys.h"

#include <openssl/sha.h>
#include <pthread.h>

#include "proto/base/bytes.h"

#define SLOTS 1024

struct kept_key {
    uint8_t digest[SHA256_DIGEST_LENGTH]; /* of its text */
    RSA *key;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct kept_key slots[SLOTS];

/* Returns the one slot that the text can have. */
static struct kept_key *digest_text(struct slice text, uint8_t out[SHA256_DIGEST_LENGTH])
{
    SHA256(text.p, text.n, out);
    return &slots[get_le32(out) % SLOTS];
}

RSA *rsa_keys_find(struct slice text)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];
    const struct kept_key *slot = digest_text(text, digest);
    RSA *key = NULL;
    pthread_mutex_lock(&lock);
    if (slot->key != NULL && memcmp(slot->digest, digest, sizeof(digest)) == 0) {
        key = slot->key;
        RSA_up_ref(key);
    }
    pthread_mutex_unlock(&lock);
    return key;
}

void rsa_keys_keep(struct slice text, RSA *key)
{
    struct kept_key new = {.key = key};
    struct kept_key *slot = digest_text(text, new.digest);
    RSA_up_ref(key);
    pthread_mutex_lock(&lock);
    RSA *old = slot->key;
    *slot = new;
    pthread_mutex_unlock(&lock);
    RSA_free(old);
}
