/* Encrypts and authenticates an object, in blocks of AES-256-GCM. README.md has the format. */
#pragma once

#include "proto/encryption/keyring.h"

#define ENCRYPTION_HEAD_BYTES 48
#define ENCRYPTION_BLOCK_BYTES 65536
#define ENCRYPTION_TAG_BYTES 16

/* The size of an object with that much content. */
uint64_t encryption_bytes(uint64_t content_bytes);

/* The header of one object, and the key that is derived for it. It reveals nothing about other objects. */
struct encryption_key {
    uint8_t head[ENCRYPTION_HEAD_BYTES];
    uint8_t secret[KEYRING_SECRET_BYTES];
};

/* Draws a header, and derives its key from the keyring's first key. Use the result for one content only. ERR_NOMEM. */
MUST_CHECK enum err encryption_key_new(const struct keyring *keys, const char *name, struct encryption_key *out);
/* Derives the key for io->head. ERR_CORRUPT: that is no header. ERR_AUTH: the keyring lacks its key. ERR_NOMEM. */
MUST_CHECK enum err encryption_key_find(const struct keyring *keys, const char *name, struct encryption_key *io);
/* Copies the header of an object. ERR_CORRUPT: the object is too short. */
MUST_CHECK enum err encryption_key_head_set(struct slice object, struct encryption_key *io);
/* Returns the id of the keyring's key that the header names. */
uint64_t encryption_key_id(const struct encryption_key *key);
void encryption_key_wipe(struct encryption_key *key);

struct encryption;

/* Empties `object`, and begins it with the key's header. Its last block lies there in the clear until encryption_end.
 * These three give ERR_NOMEM, and ERR_LIMIT of the buffer. */
MUST_CHECK enum err encryption_new(const struct encryption_key *key, struct buf *object, struct encryption **out);
MUST_CHECK enum err encryption_add(struct encryption *x, struct slice content);
MUST_CHECK enum err encryption_end(struct encryption *x);
/* *io may be NULL, and is afterwards. */
void encryption_free(struct encryption **io);

/* Replaces an object by its content. After an error the buffer means nothing. ERR_CORRUPT: the object was changed or
 * cut, or was made under another name. ERR_NOMEM. */
MUST_CHECK enum err encryption_decrypt(const struct encryption_key *key, struct buf *io);
