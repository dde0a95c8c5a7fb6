/* Blocks of any size that are decrypted one by one, with AES-256-GCM. The nonce is the block's number, so a key must be
 * random, and encrypt each number only once. */
#pragma once

#include "proto/base/buf.h"

#define ENCRYPTION_KEY_BYTES 32
#define ENCRYPTION_SHA256_BYTES 32

/* Appends the block and its tag. ERR_NOMEM, ERR_LIMIT. */
MUST_CHECK enum err encryption_block_encrypt(const uint8_t *key, uint32_t number, struct slice content,
                                             struct buf *out);
/* Replaces a block by its content. ERR_CORRUPT: it was changed, or has another key or number. ERR_NOMEM. */
MUST_CHECK enum err encryption_block_decrypt(const uint8_t *key, uint32_t number, struct buf *io);
/* For checking blocks without their keys. */
void encryption_sha256(struct slice bytes, uint8_t out[ENCRYPTION_SHA256_BYTES]);
