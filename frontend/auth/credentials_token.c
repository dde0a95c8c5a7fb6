#include "frontend/auth/credentials_token.h"

#include <openssl/hmac.h>
#include <openssl/mem.h>
#include <openssl/sha.h>

#include "proto/base/bytes.h"
#include "proto/base/hex.h"

#define TOKEN_PREFIX "pb_"
#define PREFIX_BYTES (sizeof(TOKEN_PREFIX) - 1)
#define TOTP_DIGITS 6
#define TOTP_CODES 1000000

void token_secret_make(struct rng *rng, struct token_secret *out)
{
    uint8_t random[(TOKEN_TEXT_BYTES - PREFIX_BYTES) / 2];
    rng_fill(rng, random, sizeof(random));
    random[0] |= 0x80;
    out->id = get_be64(random);
    memcpy(out->text, TOKEN_PREFIX, PREFIX_BYTES);
    hex_encode(slice_make(random, sizeof(random)), out->text + PREFIX_BYTES);
    out->text[TOKEN_TEXT_BYTES] = '\0';
    (void)SHA256((const uint8_t *)out->text, TOKEN_TEXT_BYTES, out->digest);
}

uint64_t token_id_parse(struct slice digits)
{
    uint8_t id[sizeof(uint64_t)];
    if (digits.n != TOKEN_ID_DIGITS || !hex_decode(digits, id)) {
        return 0;
    }
    return get_be64(id);
}

uint64_t token_secret_id(struct slice text)
{
    if (text.n != TOKEN_TEXT_BYTES || memcmp(text.p, TOKEN_PREFIX, PREFIX_BYTES) != 0) {
        return 0;
    }
    return token_id_parse(slice_sub(text, PREFIX_BYTES, PREFIX_BYTES + TOKEN_ID_DIGITS));
}

void token_digest_make(struct slice text, uint8_t out[TOKEN_DIGEST_BYTES])
{
    (void)SHA256(text.p, text.n, out);
}

bool token_secret_matches(struct slice text, struct slice digest)
{
    uint8_t own[TOKEN_DIGEST_BYTES];
    token_digest_make(text, own);
    return digest.n == sizeof(own) && CRYPTO_memcmp(own, digest.p, sizeof(own)) == 0;
}

/* --- TOTP --- */

void totp_secret_text(const uint8_t secret[TOTP_SECRET_BYTES], char out[TOTP_SECRET_SYMBOLS + 1])
{
    uint32_t bits = 0;
    unsigned n = 0;
    for (size_t i = 0; i < TOTP_SECRET_BYTES; i++) {
        bits = (bits & 0xff) << 8 | secret[i];
        for (n += 8; n >= 5; n -= 5) {
            *out++ = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567"[bits >> (n - 5) & 31];
        }
    }
    *out = '\0';
}

static bool totp_code_parse(struct slice text, uint32_t *out)
{
    unsigned digits = 0;
    *out = 0;
    for (size_t i = 0; i < text.n; i++) {
        if (text.p[i] == ' ') {
            continue;
        }
        if (text.p[i] < '0' || text.p[i] > '9' || ++digits > TOTP_DIGITS) {
            return false;
        }
        *out = *out * 10 + (uint32_t)(text.p[i] - '0');
    }
    return digits == TOTP_DIGITS;
}

/* RFC 4226, 5.3. */
static bool totp_step_has(struct slice secret, uint64_t step, uint32_t code)
{
    uint8_t counter[sizeof(step)];
    uint8_t mac[SHA_DIGEST_LENGTH];
    unsigned n;
    put_be64(counter, step);
    return HMAC(EVP_sha1(), secret.p, secret.n, counter, sizeof(counter), mac, &n) != NULL &&
           (get_be32(mac + (mac[sizeof(mac) - 1] & 15)) & 0x7fffffff) % TOTP_CODES == code;
}

uint64_t totp_step_find(struct slice secret, struct slice code, int64_t now_s, uint64_t after)
{
    const uint64_t now = (uint64_t)now_s / TOTP_STEP_S;
    uint32_t number;
    if (secret.n == 0 || !totp_code_parse(code, &number)) {
        return 0;
    }
    for (uint64_t step = now + 1; step + 1 >= now && step > after; step--) {
        if (totp_step_has(secret, step, number)) {
            return step;
        }
    }
    return 0;
}

/* --- recovery codes --- */

void recovery_code_make(struct rng *rng, char out[RECOVERY_CODE_BYTES + 1])
{
    static const char symbols[] = "abcdefghijkmnpqrstuvwxyz23456789"; /* without 0, o, 1 and l */
    rng_fill(rng, out, RECOVERY_CODE_BYTES);
    for (size_t i = 0; i < RECOVERY_CODE_BYTES; i++) {
        out[i] = (char)(i % 5 == 4 ? '-' : symbols[(uint8_t)out[i] & 31]);
    }
    out[RECOVERY_CODE_BYTES] = '\0';
}

void recovery_code_digest(struct slice code, uint8_t out[TOKEN_DIGEST_BYTES])
{
    SHA256_CTX sha;
    (void)SHA256_Init(&sha);
    for (size_t i = 0; i < code.n; i++) {
        const uint8_t c = ascii_lower(code.p[i]);
        if (c != '-' && c != ' ') {
            (void)SHA256_Update(&sha, &c, 1);
        }
    }
    (void)SHA256_Final(out, &sha);
}
