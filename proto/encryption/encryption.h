/* Encrypts and authenticates an object, in blocks of AES-256-GCM. README.md has the format. */
#pragma once

#include "proto/encryption/keyring.h"

#define ENCRYPTION_HEAD_BYTES 48
#define ENCRYPTION_BLOCK_BYTES 65536
#define ENCRYPTION_TAG_BYTES 16

/* The size of an object with that much content. */
uint64_t encryption_bytes(uint64_t content_bytes);

struct encryption;

/* Empties `object`, and begins it with the keyring's first key. Its last block lies there in the clear until
 * encryption_end. These three give ERR_NOMEM, and ERR_LIMIT of the buffer. */
MUST_CHECK enum err encryption_new(const struct keyring *keys, const char *name, struct buf *object,
                                   struct encryption **out);
MUST_CHECK enum err encryption_add(struct encryption *x, struct slice content);
MUST_CHECK enum err encryption_end(struct encryption *x);
/* *io may be NULL, and is afterwards. */
void encryption_free(struct encryption **io);

/* Replaces an object by its content. After an error the buffer means nothing. ERR_AUTH: the keyring lacks the key
 * *out_key_id. ERR_CORRUPT: the object was changed or cut, or was made under another name. ERR_NOMEM. */
MUST_CHECK enum err encryption_decrypt(const struct keyring *keys, const char *name, struct buf *io,
                                       uint64_t *out_key_id);
