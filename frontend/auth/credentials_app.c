#include "frontend/auth/credentials_app.h"

#include <openssl/mem.h>
#include <openssl/sha.h>

static const char symbols[] = "abcdefghijklmnopqrstuvwxyz234567";

static bool is_dash_place(size_t i)
{
    return i % 6 == 5 && i + 1 < APP_PASSWORD_BYTES;
}

void app_password_make(struct rng *rng, char out[APP_PASSWORD_BYTES + 1])
{
    rng_fill(rng, out, APP_PASSWORD_BYTES);
    for (size_t i = 0; i < APP_PASSWORD_BYTES; i++) {
        out[i] = symbols[(uint8_t)out[i] % (sizeof(symbols) - 1)];
        if (is_dash_place(i)) {
            out[i] = '-';
        }
    }
    out[APP_PASSWORD_BYTES] = '\0';
}

bool app_password_has_form(struct slice password)
{
    bool fits = password.n == APP_PASSWORD_BYTES;
    for (size_t i = 0; i < password.n && fits; i++) {
        if (is_dash_place(i)) {
            fits = password.p[i] == '-';
        } else {
            fits = memchr(symbols, password.p[i], sizeof(symbols) - 1) != NULL;
        }
    }
    return fits;
}

void app_password_digest(struct slice password, uint8_t out[APP_PASSWORD_DIGEST_BYTES])
{
    (void)SHA256(password.p, password.n, out);
}

const Pb__AppPassword *app_password_find(Pb__AppPassword *const *list, size_t n, struct slice password)
{
    uint8_t digest[APP_PASSWORD_DIGEST_BYTES];
    app_password_digest(password, digest);
    for (size_t i = 0; i < n; i++) {
        if (list[i]->digest.len == sizeof(digest) && CRYPTO_memcmp(list[i]->digest.data, digest, sizeof(digest)) == 0) {
            return list[i];
        }
    }
    return NULL;
}
