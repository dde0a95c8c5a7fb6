/* The keys of a key file: one a line, as 64 hex digits. The first encrypts, and all decrypt. Empty lines, and
 * everything behind a #, are ignored. */
#pragma once

#include "proto/base/buf.h"

#define KEYRING_SECRET_BYTES 32
#define KEYRING_KEYS_MAX 64

struct keyring_key {
    uint8_t secret[KEYRING_SECRET_BYTES];
    uint64_t id; /* the first 8 bytes of the SHA-256 of its digits in lower case */
};

struct keyring {
    size_t n;
    struct keyring_key keys[KEYRING_KEYS_MAX];
};

/* ERR_INVAL: a line is no key, or there are none or too many. The reason begins with `name`, and shows no line. */
MUST_CHECK enum err keyring_parse(const char *name, struct slice text, struct keyring *out, struct buf *why);
/* The same for a file, and the errors of file_read. It blocks. */
MUST_CHECK enum err keyring_read(const char *path, struct keyring *out, struct buf *why);
/* NULL: no key has this id. */
const struct keyring_key *keyring_find(const struct keyring *k, uint64_t id);
/* Overwrites the secrets. */
void keyring_fini(struct keyring *k);
