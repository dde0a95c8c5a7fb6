#include "frontend/auth/credentials.h"

#include <argon2.h>
#include <crypt.h>
#include <openssl/digest.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/mem.h>
#include <stdio.h>

#include "frontend/auth/auth.h"
#include "frontend/auth/credentials_hash.h"
#include "proto/base/assert.h"
#include "proto/base/bytes.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

/* OWASP's figures for Argon2id; deploy/docs/ARCHITECTURE.md, section 5. */
#define ARGON2_MEMORY_KIB 19456
#define ARGON2_PASSES 2
#define ARGON2_LANES 1
#define ARGON2_SALT_BYTES 16
#define ARGON2_HASH_BYTES 32

static enum err bytes_set(struct arena *arena, ProtobufCBinaryData *out, const void *p, size_t n)
{
    out->data = arena_dup(arena, p, n);
    out->len = out->data == NULL ? 0 : n;
    TRY_ALLOC(out->data);
    return OK;
}

enum err credentials_make(struct slice password, struct rng *rng, struct arena *arena, Pb__Credentials *out)
{
    uint8_t salt[ARGON2_SALT_BYTES];
    char text[HASH_TEXT_BYTES_MAX];
    Pb__Credentials made = PB__CREDENTIALS__INIT;
    rng_fill(rng, salt, sizeof(salt));
    int rc = argon2id_hash_encoded(ARGON2_PASSES, ARGON2_MEMORY_KIB, ARGON2_LANES, password.p, password.n, salt,
                                   sizeof(salt), ARGON2_HASH_BYTES, text, sizeof(text));
    if (rc != ARGON2_OK) {
        return ERR_NOMEM;
    }
    TRY(bytes_set(arena, &made.argon2id, text, strlen(text)));
    *out = made;
    return OK;
}

/* --- import --- */

static bool is_own(const struct password_hash *h)
{
    char head[64];
    snprintf(head, sizeof(head), "$argon2id$v=19$m=%d,t=%d,p=%d$", ARGON2_MEMORY_KIB, ARGON2_PASSES, ARGON2_LANES);
    return h->kind == HASH_ARGON2 && strncmp(h->text, head, strlen(head)) == 0;
}

/* Only what lies in `crypt` may be replaced by a frontend. Hashes that name their own method are stored without a
 * prefix, as older frontends expect them. */
static enum err hash_store(const struct password_hash *h, struct arena *arena, Pb__Credentials *out)
{
    Pb__Credentials made = PB__CREDENTIALS__INIT;
    SCOPED_BUF(text, HASH_TEXT_BYTES_MAX);
    if (h->kind == HASH_CRYPT || h->kind == HASH_ARGON2) {
        TRY(buf_append(&text, h->text, h->text_n));
    } else {
        TRY(hash_format(h, &text));
    }
    TRY(bytes_set(arena, is_own(h) ? &made.argon2id : &made.crypt, buf_slice(&text).p, text.len));
    *out = made;
    return OK;
}

static void hash_wipe(struct password_hash *h)
{
    OPENSSL_cleanse(h, sizeof(*h));
}

enum err credentials_import(struct slice text, const char *scheme, struct arena *arena, Pb__Credentials *out)
{
    SCOPED(hash_wipe) struct password_hash h = {.scheme = NULL};
    TRY(hash_parse(text, scheme, &h));
    if (h.kind == HASH_CLEAR) {
        return credentials_make(slice_make(h.text, h.text_n), rng_system(), arena, out);
    }
    return hash_store(&h, arena, out);
}

/* --- what is stored --- */

static struct slice stored_text(const Pb__Credentials *c)
{
    if (c->argon2id.len > 0) {
        return slice_make(c->argon2id.data, c->argon2id.len);
    }
    return slice_make(c->crypt.data, c->crypt.len);
}

/* Older programs imported hashes of any cost. A clear password is never stored, so one that is there is refused. */
static bool stored_parse(const Pb__Credentials *c, struct password_hash *out)
{
    enum err e = hash_parse(stored_text(c), "CRYPT", out);
    return (e == OK || e == ERR_LIMIT) && out->kind != HASH_CLEAR;
}

struct credentials_scheme credentials_scheme_of(const Pb__Credentials *c)
{
    struct password_hash h;
    if (c == NULL || stored_text(c).n == 0) {
        return (struct credentials_scheme){.name = "none"};
    }
    bool imported = c->argon2id.len == 0;
    if (!stored_parse(c, &h)) {
        return (struct credentials_scheme){.name = imported ? "CRYPT" : "ARGON2ID", .imported = imported};
    }
    return (struct credentials_scheme){.name = h.scheme, .imported = imported, .weak = h.weak};
}

enum err credentials_export(const Pb__Credentials *c, struct buf *out)
{
    struct password_hash h;
    if (c == NULL || stored_text(c).n == 0) {
        return OK;
    }
    if (!stored_parse(c, &h)) {
        return buf_append_slice(out, stored_text(c));
    }
    return hash_format(&h, out);
}

/* --- verify --- */

static void copy_text(char out[HASH_TEXT_BYTES_MAX], ProtobufCBinaryData in)
{
    size_t n = size_min(in.len, HASH_TEXT_BYTES_MAX - 1);
    memcpy(out, in.data, n);
    out[n] = '\0';
}

static enum err argon2_verify_text(ProtobufCBinaryData encoded, struct slice password)
{
    char text[HASH_TEXT_BYTES_MAX];
    copy_text(text, encoded);
    argon2_type type = slice_istarts_with(slice_str(text), "$argon2i$") ? Argon2_i : Argon2_id;
    int rc = argon2_verify(text, password.p, password.n, type);
    if (rc == ARGON2_MEMORY_ALLOCATION_ERROR || rc == ARGON2_THREAD_FAIL) {
        return ERR_NOMEM;
    }
    if (rc != ARGON2_OK) {
        return ERR_AUTH;
    }
    return OK;
}

/* What crypt_r needs, in one block: it holds the password, and is wiped. */
struct crypt_work {
    struct crypt_data state;
    char phrase[];
};

static bool crypt_matches(struct crypt_work *w, const char *hash)
{
    const char *got = crypt_r(w->phrase, hash, &w->state);
    size_t n = strlen(hash);
    return got != NULL && strlen(got) == n && CRYPTO_memcmp(got, hash, n) == 0;
}

static enum err crypt_verify_text(ProtobufCBinaryData hash, struct slice password)
{
    /* crypt(3) reads a password up to its first NUL, so a password with a NUL would match its own beginning. */
    if (memchr(password.p, '\0', password.n) != NULL) {
        return ERR_AUTH;
    }
    char text[HASH_TEXT_BYTES_MAX];
    size_t bytes = sizeof(struct crypt_work) + password.n + 1;
    struct crypt_work *w = mem_zalloc(bytes);
    TRY_ALLOC(w);
    copy_text(text, hash);
    memcpy(w->phrase, password.p, password.n);
    bool matches = crypt_matches(w, text);
    OPENSSL_cleanse(w, bytes);
    mem_free(w);
    if (matches) {
        return OK;
    }
    return ERR_AUTH;
}

static const EVP_MD *digest_of(const struct password_hash *h)
{
    static const EVP_MD *(*const digests[])(void) = {[HASH_MD4] = EVP_md4,
                                                     [HASH_MD5] = EVP_md5,
                                                     [HASH_SHA1] = EVP_sha1,
                                                     [HASH_SHA256] = EVP_sha256,
                                                     [HASH_SHA512] = EVP_sha512};
    return digests[h->digest]();
}

static bool salted_digest(const struct password_hash *h, struct slice password, uint8_t *key)
{
    EVP_MD_CTX ctx;
    EVP_MD_CTX_init(&ctx);
    bool made = EVP_DigestInit_ex(&ctx, digest_of(h), NULL) == 1 &&
                EVP_DigestUpdate(&ctx, password.p, password.n) == 1 &&
                EVP_DigestUpdate(&ctx, h->salt, h->salt_n) == 1 && EVP_DigestFinal_ex(&ctx, key, NULL) == 1;
    EVP_MD_CTX_cleanup(&ctx);
    return made;
}

/* StoredKey := H(HMAC(SaltedPassword, "Client Key")), RFC 5802, 3. */
static bool scram_stored_key(const struct password_hash *h, uint8_t *io_key)
{
    static const char purpose[] = "Client Key";
    uint8_t client_key[HASH_KEY_BYTES_MAX];
    unsigned n = 0;
    bool made =
        HMAC(digest_of(h), io_key, h->key_n, (const uint8_t *)purpose, sizeof(purpose) - 1, client_key, &n) != NULL &&
        EVP_Digest(client_key, n, io_key, NULL, digest_of(h), NULL) == 1;
    OPENSSL_cleanse(client_key, sizeof(client_key));
    return made;
}

/* False: no memory. */
static bool key_derive(const struct password_hash *h, struct slice password, uint8_t *key)
{
    if (h->kind == HASH_DIGEST) {
        return salted_digest(h, password, key);
    }
    return PKCS5_PBKDF2_HMAC((const char *)password.p, password.n, h->salt, h->salt_n, h->rounds, digest_of(h),
                             h->key_n, key) == 1 &&
           (h->kind == HASH_PBKDF2 || scram_stored_key(h, key));
}

static enum err key_verify(struct slice stored, struct slice password)
{
    struct password_hash h;
    uint8_t key[HASH_KEY_BYTES_MAX];
    if (hash_parse(stored, NULL, &h) != OK || h.key_n == 0) {
        return ERR_AUTH;
    }
    if (!key_derive(&h, password, key)) {
        return ERR_NOMEM;
    }
    bool matches = CRYPTO_memcmp(key, h.key, h.key_n) == 0;
    OPENSSL_cleanse(key, sizeof(key));
    if (matches) {
        return OK;
    }
    return ERR_AUTH;
}

static enum err imported_verify(ProtobufCBinaryData hash, struct slice password)
{
    struct slice text = slice_make(hash.data, hash.len);
    if (slice_istarts_with(text, "{")) {
        return key_verify(text, password);
    }
    if (slice_istarts_with(text, "$argon2")) {
        return argon2_verify_text(hash, password);
    }
    return crypt_verify_text(hash, password);
}

enum err credentials_stretch(struct slice text, struct slice salt, uint8_t out[CREDENTIALS_KEY_BYTES])
{
    if (argon2id_hash_raw(ARGON2_PASSES, ARGON2_MEMORY_KIB, ARGON2_LANES, text.p, text.n, salt.p, salt.n, out,
                          CREDENTIALS_KEY_BYTES) != ARGON2_OK) {
        return ERR_NOMEM;
    }
    return OK;
}

/* The time of an Argon2id hash. */
static void argon2_spend(struct slice password)
{
    static const uint8_t salt[ARGON2_SALT_BYTES] = {0};
    uint8_t hash[CREDENTIALS_KEY_BYTES];
    enum err e = credentials_stretch(password, slice_make(salt, sizeof(salt)), hash);
    (void)e; /* without memory the refusal comes sooner */
    OPENSSL_cleanse(hash, sizeof(hash));
}

enum err credentials_verify(const Pb__Credentials *c, struct slice password)
{
    if (password.n == 0) {
        return ERR_AUTH;
    }
    if (c->argon2id.len > 0) {
        return argon2_verify_text(c->argon2id, password);
    }
    enum err e = ERR_AUTH;
    if (c->crypt.len > 0) {
        e = imported_verify(c->crypt, password);
    }
    if (e == ERR_AUTH) {
        argon2_spend(password);
    }
    return e;
}

void credentials_fingerprint(const uint8_t key[CREDENTIALS_KEY_BYTES], struct account_id account, struct slice password,
                             uint8_t out[32])
{
    uint8_t id[8];
    unsigned n = 0;
    HMAC_CTX ctx;
    put_be64(id, account.v);
    HMAC_CTX_init(&ctx);
    int good = HMAC_Init_ex(&ctx, key, CREDENTIALS_KEY_BYTES, EVP_sha256(), NULL) == 1 &&
               HMAC_Update(&ctx, id, sizeof(id)) == 1 && HMAC_Update(&ctx, password.p, password.n) == 1 &&
               HMAC_Final(&ctx, out, &n) == 1;
    HMAC_CTX_cleanup(&ctx);
    ASSERT(good && n == 32); /* BoringSSL's HMAC fails only for misuse */
}

void credentials_key(struct slice secret, uint8_t out[CREDENTIALS_KEY_BYTES])
{
    static const char purpose[] = "pillarbox: digests of verified logins";
    unsigned n = 0;
    const uint8_t *made =
        HMAC(EVP_sha256(), secret.p, secret.n, (const uint8_t *)purpose, sizeof(purpose) - 1, out, &n);
    ASSERT(made != NULL && n == CREDENTIALS_KEY_BYTES);
}
