#include "frontend/auth/credentials_app.h"

#include <openssl/mem.h>
#include <openssl/sha.h>

#define NO_BREAK_SPACE "\xc2\xa0"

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

/* Copying from a web page may give a no-break space. */
static size_t gap_bytes(struct slice rest)
{
    if (slice_istarts_with(rest, NO_BREAK_SPACE)) {
        return strlen(NO_BREAK_SPACE);
    }
    return rest.p[0] == '-' || slice_trim(slice_sub(rest, 0, 1)).n == 0;
}

bool app_password_parse(struct slice typed, char out[APP_PASSWORD_BYTES + 1])
{
    size_t n = 0;
    for (size_t i = 0; i < typed.n;) {
        const size_t gap = gap_bytes(slice_sub(typed, i, typed.n));
        if (gap > 0) {
            i += gap;
            continue;
        }
        const uint8_t c = ascii_lower(typed.p[i++]);
        if (n == APP_PASSWORD_BYTES || memchr(symbols, c, sizeof(symbols) - 1) == NULL) {
            return false;
        }
        if (is_dash_place(n)) {
            out[n++] = '-';
        }
        out[n++] = (char)c;
    }
    out[n] = '\0';
    return n == APP_PASSWORD_BYTES;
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
