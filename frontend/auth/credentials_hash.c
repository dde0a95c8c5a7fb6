#include "frontend/auth/credentials_hash.h"

#include <openssl/base64.h>

#include "proto/base/b64.h"
#include "proto/base/hex.h"
#include "proto/base/piece.h"

#define SCHEME_BYTES_MAX 32
#define PBKDF2_ROUNDS_MAX 2000000
#define PBKDF2_ROUNDS_COSTLY 700000
#define SALT_BYTES_ENOUGH 4 /* guessing them takes longer than an Argon2id hash */
#define PBKDF2_ROUNDS_STRONG 100000
/* Leaves room for the longest prefix. */
#define BODY_BYTES_MAX (HASH_TEXT_BYTES_MAX - SCHEME_BYTES_MAX)

enum encoding { ENCODING_NONE, ENCODING_HEX, ENCODING_BASE64 };

struct scheme {
    const char *name;
    const char *others; /* more names for it, each followed by a space */
    enum hash_kind kind;
    enum hash_digest digest;
    bool salted;
};

static const struct scheme schemes[] = {
    {"PLAIN", "CLEAR CLEARTEXT PLAIN-TRUNC ", HASH_CLEAR, HASH_MD5, false},
    {"PLAIN-MD4", "", HASH_DIGEST, HASH_MD4, false},
    {"PLAIN-MD5", "LDAP-MD5 MD5 MD5RAW ", HASH_DIGEST, HASH_MD5, false},
    {"SMD5", "", HASH_DIGEST, HASH_MD5, true},
    {"SHA", "SHA1 ", HASH_DIGEST, HASH_SHA1, false},
    {"SSHA", "", HASH_DIGEST, HASH_SHA1, true},
    {"SHA256", "", HASH_DIGEST, HASH_SHA256, false},
    {"SSHA256", "", HASH_DIGEST, HASH_SHA256, true},
    {"SHA512", "", HASH_DIGEST, HASH_SHA512, false},
    {"SSHA512", "", HASH_DIGEST, HASH_SHA512, true},
    {"PBKDF2", "", HASH_PBKDF2, HASH_SHA1, true},
    {"SCRAM-SHA-1", "", HASH_SCRAM, HASH_SHA1, true},
    {"SCRAM-SHA-256", "", HASH_SCRAM, HASH_SHA256, true},
    /* The text of these names its own method, which counts. */
    {"CRYPT", "DES-CRYPT MD5-CRYPT SHA256-CRYPT SHA512-CRYPT BLF-CRYPT ARGON2 ARGON2I ARGON2ID ", HASH_CRYPT, HASH_MD5,
     true},
};

static const size_t digest_bytes[] = {
    [HASH_MD4] = 16, [HASH_MD5] = 16, [HASH_SHA1] = 20, [HASH_SHA256] = 32, [HASH_SHA512] = 64};

/* --- names --- */

/* NAME [".HEX" / ".B64" / ".BASE64"] */
static enum err scheme_find(struct slice text, const struct scheme **out, enum encoding *out_encoding)
{
    struct slice name = piece_cut(&text, '.');
    *out_encoding = ENCODING_NONE;
    if (slice_ieq_str(text, "HEX")) {
        *out_encoding = ENCODING_HEX;
    } else if (slice_ieq_str(text, "B64") || slice_ieq_str(text, "BASE64")) {
        *out_encoding = ENCODING_BASE64;
    } else if (text.n > 0) {
        return ERR_UNSUPPORTED;
    }
    for (size_t i = 0; i < sizeof(schemes) / sizeof(schemes[0]); i++) {
        if (slice_ieq_str(name, schemes[i].name) || slice_iamong(name, schemes[i].others)) {
            *out = &schemes[i];
            return OK;
        }
    }
    return ERR_UNSUPPORTED;
}

bool hash_scheme_known(const char *scheme)
{
    const struct scheme *found;
    enum encoding encoding;
    return scheme_find(slice_str(scheme), &found, &encoding) == OK;
}

static bool is_scheme_name(struct slice name)
{
    for (size_t i = 0; i < name.n; i++) {
        uint8_t c = ascii_upper(name.p[i]);
        if ((c < 'A' || c > 'Z') && memchr("0123456789-_./", c, 14) == NULL) {
            return false;
        }
    }
    return name.n >= 2 && name.n <= SCHEME_BYTES_MAX;
}

/* Takes "{SCHEME}" off the text, and returns the name. Empty: there is none. */
static struct slice prefix_take(struct slice *io_text)
{
    size_t end = slice_find(*io_text, '}');
    struct slice name = slice_sub(*io_text, 1, end);
    if (end == io_text->n || io_text->p[0] != '{' || !is_scheme_name(name)) {
        return slice_str("");
    }
    *io_text = slice_sub(*io_text, end + 1, io_text->n);
    return name;
}

/* --- encodings --- */

static bool hex_read(struct slice text, uint8_t *to, size_t bytes_max, size_t *out_n)
{
    if (text.n / 2 > bytes_max || !hex_decode(text, to)) {
        return false;
    }
    *out_n = text.n / 2;
    return true;
}

static bool base64_decode(struct slice text, uint8_t *to, size_t bytes_max, size_t *out_n)
{
    uint8_t bytes[HASH_CLEAR_BYTES_MAX + 2]; /* BoringSSL wants room for the padding, too */
    size_t n = 0;
    if (EVP_DecodeBase64(bytes, &n, sizeof(bytes), text.p, text.n) != 1 || n > bytes_max) {
        return false;
    }
    memcpy(to, bytes, n);
    explicit_bzero(bytes, n);
    *out_n = n;
    return true;
}

static enum err body_decode(struct slice body, enum encoding encoding, struct password_hash *h)
{
    uint8_t *to = (uint8_t *)h->text;
    bool good = body.n <= HASH_CLEAR_BYTES_MAX;
    if (encoding == ENCODING_HEX) {
        good = hex_read(body, to, HASH_CLEAR_BYTES_MAX, &h->text_n);
    } else if (encoding == ENCODING_BASE64) {
        good = base64_decode(body, to, HASH_CLEAR_BYTES_MAX, &h->text_n);
    } else if (good && body.n > 0) {
        memcpy(to, body.p, body.n);
        h->text_n = body.n;
    }
    if (!good || h->text_n == 0) {
        return ERR_INVAL;
    }
    h->text[h->text_n] = '\0';
    return OK;
}

/* --- the forms --- */

/* digest [salt] */
static enum err digest_split(const struct scheme *s, struct password_hash *h)
{
    h->key_n = digest_bytes[s->digest];
    if (h->text_n < h->key_n || h->text_n - h->key_n > HASH_SALT_BYTES_MAX || s->salted != (h->text_n > h->key_n)) {
        return ERR_INVAL;
    }
    h->salt_n = h->text_n - h->key_n;
    memcpy(h->key, h->text, h->key_n);
    memcpy(h->salt, h->text + h->key_n, h->salt_n);
    return OK;
}

static enum err rounds_parse(struct slice text, struct password_hash *h)
{
    uint64_t rounds;
    if (slice_u64(text, &rounds) != OK || rounds == 0) {
        return ERR_INVAL;
    }
    h->weak = rounds < PBKDF2_ROUNDS_STRONG;
    h->costly = rounds > PBKDF2_ROUNDS_COSTLY;
    if (rounds > PBKDF2_ROUNDS_MAX) {
        return ERR_LIMIT;
    }
    h->rounds = (uint32_t)rounds;
    return OK;
}

/* "$1$" salt "$" rounds "$" hex */
static enum err pbkdf2_split(struct password_hash *h)
{
    struct slice rest = slice_make(h->text, h->text_n);
    if (!slice_istarts_with(rest, "$1$")) {
        return ERR_INVAL;
    }
    rest = slice_sub(rest, 3, rest.n);
    struct slice salt = piece_cut(&rest, '$');
    struct slice rounds = piece_cut(&rest, '$');
    if (salt.n == 0 || salt.n > HASH_SALT_BYTES_MAX || !hex_read(rest, h->key, HASH_KEY_BYTES_MAX, &h->key_n) ||
        h->key_n != digest_bytes[h->digest]) {
        return ERR_INVAL;
    }
    memcpy(h->salt, salt.p, salt.n);
    h->salt_n = salt.n;
    return rounds_parse(rounds, h);
}

/* rounds "," base64(salt) "," base64(StoredKey) "," base64(ServerKey) */
static enum err scram_split(struct password_hash *h)
{
    uint8_t server_key[HASH_KEY_BYTES_MAX];
    size_t server_n = 0;
    struct slice rest = slice_make(h->text, h->text_n);
    struct slice rounds = piece_cut(&rest, ',');
    bool good = base64_decode(piece_cut(&rest, ','), h->salt, HASH_SALT_BYTES_MAX, &h->salt_n) &&
                base64_decode(piece_cut(&rest, ','), h->key, HASH_KEY_BYTES_MAX, &h->key_n) &&
                base64_decode(rest, server_key, sizeof(server_key), &server_n);
    if (!good || h->salt_n == 0 || h->key_n != digest_bytes[h->digest] || server_n != h->key_n) {
        return ERR_INVAL;
    }
    return rounds_parse(rounds, h);
}

/* Whether it can stand in a line of a passwd-file, and in Credentials. */
static bool is_hash_text(const struct password_hash *h)
{
    for (size_t i = 0; i < h->text_n; i++) {
        if (h->text[i] <= ' ' || h->text[i] > '~' || h->text[i] == ':') {
            return false;
        }
    }
    return h->text_n <= BODY_BYTES_MAX;
}

static enum err form_check(const struct scheme *s, struct password_hash *h)
{
    if (s->kind == HASH_CLEAR) {
        return strlen(h->text) == h->text_n ? OK : ERR_INVAL; /* no protocol carries a NUL in a password */
    }
    if (s->kind == HASH_DIGEST) {
        return digest_split(s, h);
    }
    if (!is_hash_text(h)) {
        return ERR_INVAL;
    }
    if (s->kind == HASH_PBKDF2) {
        return pbkdf2_split(h);
    }
    if (s->kind == HASH_SCRAM) {
        return scram_split(h);
    }
    return hash_crypt_check(h);
}

static enum err body_parse(const struct scheme *s, enum encoding encoding, struct slice body, struct password_hash *h)
{
    *h = (struct password_hash){.scheme = s->name, .weak = true, .kind = s->kind, .digest = s->digest};
    if (s->kind != HASH_CLEAR || encoding != ENCODING_NONE) {
        body = slice_trim(body);
    }
    if (s->kind == HASH_DIGEST && encoding == ENCODING_NONE) {
        bool hex = !s->salted && body.n == 2 * digest_bytes[s->digest]; /* base64 of a digest is shorter */
        encoding = hex ? ENCODING_HEX : ENCODING_BASE64;
    }
    TRY(body_decode(body, encoding, h));
    return form_check(s, h);
}

enum err hash_parse(struct slice text, const char *scheme, struct password_hash *out)
{
    const struct scheme *s;
    const struct scheme *crypt;
    enum encoding encoding;
    TRY(scheme_find(slice_str("CRYPT"), &crypt, &encoding));
    struct slice name = prefix_take(&text);
    if (name.n == 0 && hash_crypt_known(text)) {
        return body_parse(crypt, ENCODING_NONE, text, out);
    }
    if (name.n == 0 && scheme == NULL) {
        return ERR_NOTFOUND;
    }
    enum err e = scheme_find(name.n > 0 ? name : slice_str(scheme), &s, &encoding);
    if (e != OK) { /* {YESCRYPT}$y$... says enough without its prefix */
        return hash_crypt_known(text) ? body_parse(crypt, ENCODING_NONE, text, out) : e;
    }
    e = body_parse(s, encoding, text, out);
    /* {MD5} is a digest to some programs and MD5-CRYPT to others, and panels write {SHA512} before "$6$". */
    if (e == ERR_INVAL && s->kind == HASH_DIGEST && body_decode(slice_trim(text), encoding, out) == OK &&
        hash_crypt_known(slice_make(out->text, out->text_n))) {
        return body_parse(crypt, encoding, text, out);
    }
    return e;
}

const struct phrase *hash_problem(enum err e)
{
    if (e == ERR_NOTFOUND) {
        return PHRASE("hash.no_scheme", "does not name its scheme");
    }
    if (e == ERR_UNSUPPORTED) {
        return PHRASE("hash.unsupported", "uses a scheme that is not supported");
    }
    if (e == ERR_LIMIT) {
        return PHRASE("hash.costly", "needs more time or memory than a login may use");
    }
    return PHRASE("hash.malformed", "is truncated or malformed");
}

/* Of the methods of crypt(3) only DES has too short a salt, and only it has no "$". */
bool hash_is_unsalted(const struct password_hash *h)
{
    if (h->kind == HASH_CRYPT || h->kind == HASH_ARGON2) {
        return h->text[0] != '$';
    }
    return h->kind == HASH_CLEAR || h->salt_n < SALT_BYTES_ENOUGH;
}

enum err hash_format(const struct password_hash *h, struct buf *out)
{
    struct slice text = slice_make(h->text, h->text_n);
    bool dovecot_has_it = strstr(h->scheme, "SCRYPT") == NULL; /* it hands YESCRYPT and SCRYPT to crypt(3) */
    TRY(buf_printf(out, "{%s}", dovecot_has_it ? h->scheme : "CRYPT"));
    if (h->kind != HASH_DIGEST) {
        return buf_append_slice(out, text);
    }
    if (!slice_istarts_with(slice_str(h->scheme), "PLAIN-")) {
        return b64_encode(out, text);
    }
    for (size_t i = 0; i < text.n; i++) {
        TRY(buf_printf(out, "%02x", text.p[i]));
    }
    return OK;
}
