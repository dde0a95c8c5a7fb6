#include "proto/encryption/encryption.h"

#include <openssl/aead.h>
#include <openssl/digest.h>
#include <openssl/err.h>
#include <openssl/hkdf.h>

#include "proto/base/bytes.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"

#define MAGIC "PBCRYPT1"
#define KEY_ID_AT 8
#define SALT_AT 16
#define SALT_BYTES (ENCRYPTION_HEAD_BYTES - SALT_AT)
#define NONCE_BYTES 12

struct encryption {
    EVP_AEAD_CTX *aead;
    uint8_t head[ENCRYPTION_HEAD_BYTES];
    uint64_t blocks;
    struct buf *object;
    size_t clear_bytes; /* at the object's end */
};

uint64_t encryption_bytes(uint64_t content_bytes)
{
    const uint64_t blocks = 1 + u64_minus(content_bytes, 1) / ENCRYPTION_BLOCK_BYTES;
    return ENCRYPTION_HEAD_BYTES + content_bytes + blocks * ENCRYPTION_TAG_BYTES;
}

static void encryption_fini(struct encryption *x)
{
    if (x->aead != NULL) {
        EVP_AEAD_CTX_free(x->aead);
    }
}

static enum err key_derive(struct encryption *x, const struct keyring_key *from, const char *name)
{
    uint8_t key[KEYRING_SECRET_BYTES];
    if (HKDF(key, sizeof(key), EVP_sha256(), from->secret, sizeof(from->secret), x->head + SALT_AT, SALT_BYTES,
             (const uint8_t *)name, strlen(name))) {
        x->aead = EVP_AEAD_CTX_new(EVP_aead_aes_256_gcm(), key, sizeof(key), ENCRYPTION_TAG_BYTES);
    }
    explicit_bzero(key, sizeof(key));
    TRY_ALLOC(x->aead);
    return OK;
}

static void nonce_next(struct encryption *x, bool is_last, uint8_t out[NONCE_BYTES])
{
    put_be64(out, x->blocks++);
    put_be32(out + 8, is_last);
}

/* --- encrypting --- */

enum err encryption_new(const struct keyring *keys, const char *name, struct buf *object, struct encryption **out)
{
    SCOPED(encryption_free) struct encryption *x = mem_zalloc(sizeof(*x));
    TRY_ALLOC(x);
    x->object = object;
    memcpy(x->head, MAGIC, KEY_ID_AT);
    put_be64(x->head + KEY_ID_AT, keys->keys[0].id);
    rng_fill(rng_system(), x->head + SALT_AT, SALT_BYTES);
    TRY(key_derive(x, &keys->keys[0], name));
    buf_reset(object);
    TRY(buf_append(object, x->head, sizeof(x->head)));
    *out = x;
    x = NULL;
    return OK;
}

static enum err block_encrypt(struct encryption *x, bool is_last)
{
    uint8_t nonce[NONCE_BYTES];
    uint8_t *tag;
    size_t n;
    TRY(buf_reserve(x->object, ENCRYPTION_TAG_BYTES, &tag));
    uint8_t *block = tag - x->clear_bytes;
    nonce_next(x, is_last, nonce);
    if (!EVP_AEAD_CTX_seal(x->aead, block, &n, x->clear_bytes + ENCRYPTION_TAG_BYTES, nonce, sizeof(nonce), block,
                           x->clear_bytes, x->head, sizeof(x->head))) {
        return ERR_NOMEM;
    }
    buf_commit(x->object, ENCRYPTION_TAG_BYTES);
    x->clear_bytes = 0;
    return OK;
}

enum err encryption_add(struct encryption *x, struct slice content)
{
    while (content.n > 0) {
        if (x->clear_bytes == ENCRYPTION_BLOCK_BYTES) {
            TRY(block_encrypt(x, false));
        }
        const struct slice piece = slice_sub(content, 0, ENCRYPTION_BLOCK_BYTES - x->clear_bytes);
        TRY(buf_append_slice(x->object, piece));
        x->clear_bytes += piece.n;
        content = slice_sub(content, piece.n, content.n);
    }
    return OK;
}

enum err encryption_end(struct encryption *x)
{
    return block_encrypt(x, true);
}

void encryption_free(struct encryption **io)
{
    if (*io != NULL) {
        encryption_fini(*io);
        mem_free(*io);
        *io = NULL;
    }
}

/* --- decrypting --- */

static enum err blocks_decrypt(struct encryption *x, struct buf *io)
{
    uint8_t *all = io->base + io->off;
    size_t content_bytes = 0;
    for (size_t at = ENCRYPTION_HEAD_BYTES; at < io->len;) {
        const size_t stored = size_min(io->len - at, ENCRYPTION_BLOCK_BYTES + ENCRYPTION_TAG_BYTES);
        uint8_t nonce[NONCE_BYTES];
        size_t n;
        nonce_next(x, at + stored == io->len, nonce);
        if (!EVP_AEAD_CTX_open(x->aead, all + at, &n, stored, nonce, sizeof(nonce), all + at, stored, x->head,
                               sizeof(x->head))) {
            ERR_clear_error(); /* this thread's TLS would take the error for its own */
            return ERR_HERE(ERR_CORRUPT);
        }
        memmove(all + content_bytes, all + at, n);
        content_bytes += n;
        at += stored;
    }
    buf_truncate(io, content_bytes);
    return OK;
}

enum err encryption_decrypt(const struct keyring *keys, const char *name, struct buf *io, uint64_t *out_key_id)
{
    SCOPED(encryption_fini) struct encryption x = {.aead = NULL};
    if (io->len < encryption_bytes(0) || !slice_eq_str(slice_sub(buf_slice(io), 0, KEY_ID_AT), MAGIC)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    memcpy(x.head, io->base + io->off, sizeof(x.head));
    *out_key_id = get_be64(x.head + KEY_ID_AT);
    const struct keyring_key *key = keyring_find(keys, *out_key_id);
    if (key == NULL) {
        return ERR_AUTH;
    }
    TRY(key_derive(&x, key, name));
    return blocks_decrypt(&x, io);
}
