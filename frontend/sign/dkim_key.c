#include "frontend/sign/dkim_key.h"

#include <openssl/bn.h>
#include <openssl/bytestring.h>
#include <openssl/curve25519.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <openssl/rsa.h>

#include "proto/base/b64.h"
#include "proto/base/bom.h"
#include "proto/base/explain.h"
#include "proto/base/scope.h"

#define RSA_BITS_MIN 1024 /* verifiers need take no others (RFC 8301, 3.2) */
#define RSA_BITS_MAX 4096
#define DER_BYTES_MAX 4096
#define SEED_BYTES 32
#define SELECTOR_BYTES_MAX 63

#define SCOPED_PKEY(k) SCOPED(pkey_leave) EVP_PKEY *k = NULL

static void pkey_leave(EVP_PKEY **k)
{
    EVP_PKEY_free(*k);
    ERR_clear_error();
}

/* For calls of BoringSSL that fail only without memory. */
static enum err allocated(bool ok)
{
    if (!ok) {
        return ERR_NOMEM;
    }
    return OK;
}

const char *dkim_key_type(const Pb__DkimKey *key)
{
    if (key->algorithm == PB__DKIM_KEY__ALGORITHM__ED25519) {
        return "ed25519";
    }
    return "rsa";
}

bool dkim_selector_valid(const char *selector)
{
    size_t n = strspn(selector, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.");
    if (n == 0 || n > SELECTOR_BYTES_MAX || selector[n] != '\0') {
        return false;
    }
    return selector[0] != '.' && selector[0] != '-' && selector[n - 1] != '.' && strstr(selector, "..") == NULL;
}

/* --- new keys --- */

static enum err store_private(const EVP_PKEY *k, struct arena *arena, Pb__DkimKey *key)
{
    SCOPED(CBB_cleanup) CBB der;
    CBB_zero(&der);
    TRY(allocated(CBB_init(&der, DER_BYTES_MAX) && EVP_marshal_private_key(&der, k)));
    key->private_key.len = CBB_len(&der);
    key->private_key.data = arena_dup(arena, CBB_data(&der), CBB_len(&der));
    return allocated(key->private_key.data != NULL);
}

/* Takes over `rsa`, which may be NULL. */
static EVP_PKEY *wrap_rsa(RSA *rsa)
{
    EVP_PKEY *k = EVP_PKEY_new();
    if (k == NULL || rsa == NULL || !EVP_PKEY_assign_RSA(k, rsa)) {
        EVP_PKEY_free(k);
        RSA_free(rsa);
        return NULL;
    }
    return k;
}

static RSA *generate_rsa(void)
{
    RSA *rsa = RSA_new();
    BIGNUM *exponent = BN_new();
    if (rsa == NULL || exponent == NULL || !BN_set_word(exponent, RSA_F4) ||
        !RSA_generate_key_ex(rsa, DKIM_RSA_BITS, exponent, NULL)) {
        RSA_free(rsa);
        rsa = NULL;
    }
    BN_free(exponent);
    return rsa;
}

enum err dkim_key_generate(struct arena *arena, Pb__DkimKey *key)
{
    SCOPED_PKEY(k);
    if (key->algorithm == PB__DKIM_KEY__ALGORITHM__ED25519) {
        uint8_t seed[SEED_BYTES];
        RAND_bytes(seed, sizeof(seed));
        k = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, seed, sizeof(seed));
    } else {
        k = wrap_rsa(generate_rsa());
    }
    TRY(allocated(k != NULL));
    return store_private(k, arena, key);
}

/* --- keys of other signers --- */

static EVP_PKEY *parse_pkcs8(struct slice der)
{
    CBS in;
    CBS_init(&in, der.p, der.n);
    return EVP_parse_private_key(&in);
}

static EVP_PKEY *parse_der(struct slice der)
{
    EVP_PKEY *k = parse_pkcs8(der);
    if (k == NULL) {
        k = wrap_rsa(RSA_private_key_from_bytes(der.p, der.n));
    }
    return k;
}

/* dkimpy writes an Ed25519 key as its seed, and Rspamd as the seed and the public key. */
static EVP_PKEY *parse_decoded(struct slice bytes)
{
    if (bytes.n == SEED_BYTES || bytes.n == ED25519_PRIVATE_KEY_LEN) {
        return EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, bytes.p, SEED_BYTES);
    }
    return parse_der(bytes);
}

/* Appends the visible ASCII characters and a NUL. That leaves the same of a file however it was indented, wrapped or
 * encoded by an editor. */
static enum err squeeze(struct slice file, struct buf *out)
{
    for (size_t i = 0; i < file.n; i++) {
        if (file.p[i] > ' ' && file.p[i] < 0x7f) {
            TRY(buf_append_u8(out, file.p[i]));
        }
    }
    return buf_append_u8(out, 0);
}

/* The base64 of the private key in a squeezed file. */
static enum err find_base64(const char *text, struct slice *out, struct buf *why)
{
    static const char mark[] = "PRIVATEKEY-----";
    const char *begin = strstr(text, mark);
    if (strstr(text, "ENCRYPTED") != NULL) {
        return EXPLAIN(why, ERR_INVAL, "the key has a passphrase; remove the passphrase with `openssl pkey`");
    }
    if (begin == NULL) {
        *out = slice_str(text);
        return OK;
    }
    begin += strlen(mark);
    const char *end = strstr(begin, mark);
    if (end != NULL && strstr(end + 1, mark) != NULL) {
        return EXPLAIN(why, ERR_INVAL, "the file has several private keys; put each key in a separate file");
    }
    *out = slice_make(begin, strcspn(begin, "-"));
    return OK;
}

static enum err parse_text(struct slice file, EVP_PKEY **out, struct buf *why)
{
    struct slice base64 = {0};
    SCOPED_BUF(text, file.n + 1);
    SCOPED_BUF(bytes, file.n + 4);
    TRY(squeeze(file, &text));
    TRY(find_base64((const char *)buf_slice(&text).p, &base64, why));
    EVP_PKEY *k = NULL;
    if (b64_decode(&bytes, base64) == OK) {
        k = parse_decoded(buf_slice(&bytes));
    }
    if (k == NULL) {
        return EXPLAIN(why, ERR_INVAL, "the file has no complete private RSA or Ed25519 key (is it the public one?)");
    }
    *out = k;
    return OK;
}

enum err dkim_key_import(struct slice file, struct arena *arena, Pb__DkimKey *key, struct buf *why)
{
    SCOPED_PKEY(k);
    k = parse_der(file);
    if (k == NULL) {
        TRY(parse_text(bom_skip(file), &k, why));
    }
    if (EVP_PKEY_id(k) == EVP_PKEY_ED25519) {
        key->algorithm = PB__DKIM_KEY__ALGORITHM__ED25519;
        return store_private(k, arena, key);
    }
    if (EVP_PKEY_id(k) != EVP_PKEY_RSA) {
        return EXPLAIN(why, ERR_INVAL, "DKIM supports only RSA and Ed25519 keys");
    }
    if (EVP_PKEY_bits(k) < RSA_BITS_MIN || EVP_PKEY_bits(k) > RSA_BITS_MAX) {
        return EXPLAIN(why, ERR_INVAL, "the key has %d bits; receivers accept only %d to %d", EVP_PKEY_bits(k),
                       RSA_BITS_MIN, RSA_BITS_MAX);
    }
    key->algorithm = PB__DKIM_KEY__ALGORITHM__RSA;
    return store_private(k, arena, key);
}

/* --- stored keys --- */

static bool fits(const EVP_PKEY *k, Pb__DkimKey__Algorithm algorithm)
{
    if (algorithm == PB__DKIM_KEY__ALGORITHM__ED25519) {
        return EVP_PKEY_id(k) == EVP_PKEY_ED25519;
    }
    return EVP_PKEY_id(k) == EVP_PKEY_RSA && EVP_PKEY_bits(k) <= RSA_BITS_MAX;
}

enum err dkim_key_parse(const Pb__DkimKey *key, EVP_PKEY **out)
{
    SCOPED_PKEY(k);
    k = parse_pkcs8(slice_make(key->private_key.data, key->private_key.len));
    if (k == NULL || !fits(k, key->algorithm)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    EVP_PKEY_up_ref(k);
    *out = k;
    return OK;
}

/* An RSA key is published as SubjectPublicKeyInfo, an Ed25519 key as its 32 bytes (RFC 8463, 4.2). */
enum err dkim_key_record(const Pb__DkimKey *key, struct buf *out)
{
    uint8_t bytes[DER_BYTES_MAX];
    size_t n = sizeof(bytes);
    SCOPED(CBB_cleanup) CBB der;
    CBB_zero(&der);
    SCOPED_PKEY(k);
    TRY(dkim_key_parse(key, &k));
    if (key->algorithm == PB__DKIM_KEY__ALGORITHM__ED25519) {
        TRY(allocated(EVP_PKEY_get_raw_public_key(k, bytes, &n)));
    } else {
        TRY(allocated(CBB_init_fixed(&der, bytes, n) && EVP_marshal_public_key(&der, k)));
        n = CBB_len(&der);
    }
    TRY(buf_printf(out, "v=DKIM1; k=%s; p=", dkim_key_type(key)));
    return b64_encode(out, slice_make(bytes, n));
}

static enum err sign_rsa(EVP_PKEY *key, struct slice hash, struct buf *out)
{
    uint8_t signature[RSA_BITS_MAX / 8];
    unsigned n = 0;
    if (!RSA_sign(NID_sha256, hash.p, (unsigned)hash.n, signature, &n, EVP_PKEY_get0_RSA(key))) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return b64_encode(out, slice_make(signature, n));
}

/* The hash is the message that Ed25519 signs (RFC 8463, 3). */
static enum err sign_ed25519(EVP_PKEY *key, struct slice hash, struct buf *out)
{
    uint8_t signature[ED25519_SIGNATURE_LEN];
    size_t n = sizeof(signature);
    SCOPED(EVP_MD_CTX_cleanup) EVP_MD_CTX ctx;
    EVP_MD_CTX_init(&ctx);
    TRY(allocated(EVP_DigestSignInit(&ctx, NULL, NULL, NULL, key) &&
                  EVP_DigestSign(&ctx, signature, &n, hash.p, hash.n)));
    return b64_encode(out, slice_make(signature, n));
}

enum err dkim_key_sign(EVP_PKEY *key, struct slice hash, struct buf *out)
{
    if (EVP_PKEY_id(key) == EVP_PKEY_RSA) {
        return sign_rsa(key, hash, out);
    }
    return sign_ed25519(key, hash, out);
}
