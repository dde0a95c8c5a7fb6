#include "proto/encryption/block.h"

#include <openssl/aead.h>
#include <openssl/err.h>
#include <openssl/sha.h>

#include "proto/base/bytes.h"
#include "proto/base/scope.h"
#include "proto/encryption/encryption.h"

struct cipher {
    EVP_AEAD_CTX aead;
    uint8_t nonce[12];
};

static enum err cipher_init(struct cipher *c, const uint8_t *key, uint32_t number)
{
    put_be64(c->nonce, number);
    if (!EVP_AEAD_CTX_init(&c->aead, EVP_aead_aes_256_gcm(), key, ENCRYPTION_KEY_BYTES, ENCRYPTION_TAG_BYTES, NULL)) {
        return ERR_NOMEM;
    }
    return OK;
}

static void cipher_fini(struct cipher *c)
{
    EVP_AEAD_CTX_cleanup(&c->aead);
}

enum err encryption_block_encrypt(const uint8_t *key, uint32_t number, struct slice content, struct buf *out)
{
    uint8_t *block;
    size_t n = content.n + ENCRYPTION_TAG_BYTES;
    SCOPED(cipher_fini) struct cipher c = {.nonce = {0}};
    TRY(cipher_init(&c, key, number));
    TRY(buf_reserve(out, n, &block));
    if (!EVP_AEAD_CTX_seal(&c.aead, block, &n, n, c.nonce, sizeof(c.nonce), content.p, content.n, NULL, 0)) {
        return ERR_NOMEM;
    }
    buf_commit(out, n);
    return OK;
}

enum err encryption_block_decrypt(const uint8_t *key, uint32_t number, struct buf *io)
{
    size_t n;
    SCOPED(cipher_fini) struct cipher c = {.nonce = {0}};
    if (io->len < ENCRYPTION_TAG_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(cipher_init(&c, key, number));
    uint8_t *block = io->base + io->off;
    if (!EVP_AEAD_CTX_open(&c.aead, block, &n, io->len, c.nonce, sizeof(c.nonce), block, io->len, NULL, 0)) {
        ERR_clear_error(); /* this thread's TLS would take the error for its own */
        return ERR_HERE(ERR_CORRUPT);
    }
    buf_truncate(io, n);
    return OK;
}

void encryption_sha256(struct slice bytes, uint8_t out[ENCRYPTION_SHA256_BYTES])
{
    SHA256(bytes.p, bytes.n, out);
}
