#include "proto/encryption/keyring.h"

#include <openssl/sha.h>

#include "proto/base/bom.h"
#include "proto/base/bytes.h"
#include "proto/base/explain.h"
#include "proto/base/file.h"
#include "proto/base/hex.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define DIGITS (2 * KEYRING_SECRET_BYTES)
#define FILE_BYTES_MAX 65536
#define HOW "a key must be 64 hex digits, as printed by `openssl rand -hex 32`"

static bool key_decode(struct slice text, struct keyring_key *out)
{
    char digits[DIGITS];
    uint8_t hash[SHA256_DIGEST_LENGTH];
    if (text.n != DIGITS || !hex_decode(text, out->secret)) {
        return false;
    }
    hex_encode(slice_make(out->secret, sizeof(out->secret)), digits);
    out->id = get_be64(SHA256((const uint8_t *)digits, sizeof(digits), hash));
    explicit_bzero(digits, sizeof(digits));
    return true;
}

enum err keyring_parse(const char *name, struct slice text, struct keyring *out, struct buf *why)
{
    SCOPED(keyring_fini) struct keyring k = {.n = 0};
    text = bom_skip(text);
    for (unsigned number = 1; text.n > 0; number++) {
        struct slice line = piece_cut(&text, '\n');
        const struct slice digits = piece_take(&line, '#');
        if (digits.n == 0) {
            continue;
        }
        if (k.n == KEYRING_KEYS_MAX) {
            return EXPLAIN(why, ERR_INVAL, "%s: has more than %d keys", name, KEYRING_KEYS_MAX);
        }
        if (!key_decode(digits, &k.keys[k.n++])) {
            return EXPLAIN(why, ERR_INVAL, "%s: line %u: " HOW, name, number);
        }
    }
    if (k.n == 0) {
        return EXPLAIN(why, ERR_INVAL, "%s: has no key; " HOW, name);
    }
    *out = k;
    return OK;
}

enum err keyring_read(const char *path, struct keyring *out, struct buf *why)
{
    SCOPED(buf_wipe) struct buf text = {.limit_bytes = FILE_BYTES_MAX};
    TRY(file_read(path, &text, why));
    return keyring_parse(path, buf_slice(&text), out, why);
}

const struct keyring_key *keyring_find(const struct keyring *k, uint64_t id)
{
    for (size_t i = 0; i < k->n; i++) {
        if (k->keys[i].id == id) {
            return &k->keys[i];
        }
    }
    return NULL;
}

void keyring_fini(struct keyring *k)
{
    explicit_bzero(k, sizeof(*k));
}
