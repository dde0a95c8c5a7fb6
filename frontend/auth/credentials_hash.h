/* Password hashes as other servers write them: "{SCHEME}text" of Dovecot and LDAP, crypt(3), and Argon2's PHC strings.
 *
 * A hash is checked by its form alone. Nothing here hashes or allocates, so any thread may call it for many. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/phrase.h"

#define HASH_TEXT_BYTES_MAX 512 /* of a hash as it is stored, with its prefix and a NUL */
#define HASH_CLEAR_BYTES_MAX 1024
#define HASH_SALT_BYTES_MAX 128
#define HASH_KEY_BYTES_MAX 64

enum hash_kind {
    HASH_CLEAR,  /* no hash: the password itself */
    HASH_DIGEST, /* key = H(password, salt) */
    HASH_PBKDF2, /* key = PBKDF2(password, salt, rounds) */
    HASH_SCRAM,  /* key = StoredKey of RFC 5802, 3 */
    HASH_CRYPT,
    HASH_ARGON2,
};

enum hash_digest { HASH_MD4, HASH_MD5, HASH_SHA1, HASH_SHA256, HASH_SHA512 };

struct password_hash {
    const char *scheme; /* Dovecot's name for it; static */
    bool weak;          /* guessing against it is quick */
    bool costly;        /* checking a password takes more than about half a second, or 64 MiB */
    enum hash_kind kind;
    enum hash_digest digest;
    uint32_t rounds;
    size_t text_n, salt_n, key_n;
    char text[HASH_CLEAR_BYTES_MAX + 1]; /* without prefix and without .HEX or .B64; ends with a NUL */
    uint8_t salt[HASH_SALT_BYTES_MAX];
    uint8_t key[HASH_KEY_BYTES_MAX];
};

/* scheme: of a text that does not name its own; may be NULL. After an error *out holds nothing of use.
 * ERR_NOTFOUND: the text names no scheme. ERR_UNSUPPORTED: it names an unknown one. ERR_INVAL: it is cut or garbled.
 * ERR_LIMIT: checking a password would take too long or too much memory; scheme and weak are set. */
MUST_CHECK enum err hash_parse(struct slice text, const char *scheme, struct password_hash *out);
/* What such an error says of the text, as the rest of a sentence: "is cut or garbled". */
const struct phrase *hash_problem(enum err e);
/* Whether hash_parse takes this name: "SSHA256", "plain-md5.hex". */
bool hash_scheme_known(const char *scheme);
/* Whether it is a clear password, or a hash against which a guess needs no salt. */
bool hash_is_unsalted(const struct password_hash *h);
/* Appends "{SCHEME}text" as Dovecot writes it. All spellings of a hash give the same text. */
MUST_CHECK enum err hash_format(const struct password_hash *h, struct buf *out);

/* For hash_parse (credentials_crypt.c): checks h->text, which names its own method, and sets scheme, weak and kind. */
MUST_CHECK enum err hash_crypt_check(struct password_hash *h);
/* Whether the text begins with the "$id$" of such a method. */
bool hash_crypt_known(struct slice text);
