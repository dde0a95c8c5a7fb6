#include "proto/encryption/digest.h"

#include <openssl/sha.h>

#include "proto/base/mem.h"

struct digest {
    SHA256_CTX sha;
};

enum err digest_new(struct digest **out)
{
    struct digest *d = mem_alloc(sizeof(*d));
    TRY_ALLOC(d);
    SHA256_Init(&d->sha);
    *out = d;
    return OK;
}

void digest_add(struct digest *d, struct slice bytes)
{
    SHA256_Update(&d->sha, bytes.p, bytes.n);
}

struct u128 digest_half(const struct digest *d)
{
    SHA256_CTX copy = d->sha;
    uint8_t whole[SHA256_DIGEST_LENGTH];
    struct u128 half;
    SHA256_Final(whole, &copy);
    memcpy(half.b, whole, sizeof(half.b));
    return half;
}

void digest_free(struct digest **io)
{
    mem_free(*io);
    *io = NULL;
}
