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

/* --- keys --- */

static enum err key_derive(const struct keyring_key *from, const char *name, struct encryption_key *io)
{
    if (!HKDF(io->secret, sizeof(io->secret), EVP_sha256(), from->secret, sizeof(from->secret), io->head + SALT_AT,
              SALT_BYTES, (const uint8_t *)name, strlen(name))) {
        return ERR_NOMEM;
    }
    return OK;
}

enum err encryption_key_new(const struct keyring *keys, const char *name, struct encryption_key *out)
{
    memcpy(out->head, MAGIC, KEY_ID_AT);
    put_be64(out->head + KEY_ID_AT, keys->keys[0].id);
    rng_fill(rng_system(), out->head + SALT_AT, SALT_BYTES);
    return key_derive(&keys->keys[0], name, out);
}

uint64_t encryption_key_id(const struct encryption_key *key)
{
    return get_be64(key->head + KEY_ID_AT);
}

enum err encryption_key_find(const struct keyring *keys, const char *name, struct encryption_key *io)
{
    if (memcmp(io->head, MAGIC, KEY_ID_AT) != 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    const struct keyring_key *key = keyring_find(keys, encryption_key_id(io));
    if (key == NULL) {
        return ERR_AUTH;
    }
    return key_derive(key, name, io);
}

enum err encryption_key_head_set(struct slice object, struct encryption_key *io)
{
    if (object.n < encryption_bytes(0)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    memcpy(io->head, object.p, sizeof(io->head));
    return OK;
}

void encryption_key_wipe(struct encryption_key *key)
{
    explicit_bzero(key, sizeof(*key));
}

static enum err aead_open(struct encryption *x, const struct encryption_key *key)
{
    memcpy(x->head, key->head, sizeof(x->head));
    x->aead = EVP_AEAD_CTX_new(EVP_aead_aes_256_gcm(), key->secret, sizeof(key->secret), ENCRYPTION_TAG_BYTES);
    TRY_ALLOC(x->aead);
    return OK;
}

static void nonce_next(struct encryption *x, bool is_last, uint8_t out[NONCE_BYTES])
{
    put_be64(out, x->blocks++);
    put_be32(out + 8, is_last);
}

/* --- encrypting --- */

enum err encryption_new(const struct encryption_key *key, struct buf *object, struct encryption **out)
{
    SCOPED(encryption_free) struct encryption *x = mem_zalloc(sizeof(*x));
    TRY_ALLOC(x);
    x->object = object;
    TRY(aead_open(x, key));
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

enum err encryption_decrypt(const struct encryption_key *key, struct buf *io)
{
    SCOPED(encryption_fini) struct encryption x = {.aead = NULL};
    if (io->len < encryption_bytes(0) || memcmp(io->base + io->off, key->head, sizeof(key->head)) != 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(aead_open(&x, key));
    return blocks_decrypt(&x, io);
}
