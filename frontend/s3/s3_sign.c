#include "frontend/s3/s3_sign.h"

#include <openssl/hmac.h>
#include <openssl/md5.h>
#include <openssl/sha.h>
#include <stdio.h>

#include "proto/base/b64.h"
#include "proto/base/hex.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define ALGORITHM "AWS4-HMAC-SHA256"
#define DIGEST_DIGITS (2 * SHA256_DIGEST_LENGTH)

/* Also appends the names of the signed fields to `names`. */
static enum err canonical_request_hash(const struct s3_signed_request *r, struct buf *names, char *out_hex)
{
    SCOPED_BUF(text, S3_HEAD_BYTES_MAX);
    struct slice query = r->target;
    const struct slice path = piece_cut(&query, '?');
    TRY(buf_printf(&text, "%s\n", r->method));
    TRY(buf_append_slice(&text, path));
    TRY(buf_append_u8(&text, '\n'));
    TRY(buf_append_slice(&text, query));
    const char *separator = "";
    for (const struct s3_field *f = r->fields; f < r->fields + r->n_fields; f++) {
        if (f->value.n > 0) {
            TRY(buf_printf(&text, "\n%s:", f->name));
            TRY(buf_append_slice(&text, f->value));
            TRY(buf_printf(names, "%s%s", separator, f->name));
            separator = ";";
        }
    }
    TRY(buf_printf(&text, "\n\n%.*s\n%s", (int)names->len, (const char *)names->base, r->payload_hash));
    uint8_t digest[SHA256_DIGEST_LENGTH];
    hex_encode(slice_make(SHA256(text.base, text.len, digest), sizeof(digest)), out_hex);
    return OK;
}

/* Replaces the key with the HMAC of the text under it. */
static enum err hmac_chain(struct buf *key, struct slice text)
{
    uint8_t mac[EVP_MAX_MD_SIZE];
    unsigned n = 0;
    TRY_ALLOC(HMAC(EVP_sha256(), key->base, key->len, text.p, text.n, mac, &n));
    buf_reset(key);
    return buf_append(key, mac, n);
}

enum err s3_sign(const struct s3_credentials *c, const struct s3_signed_request *r, struct buf *out)
{
    char scope[sizeof(c->region) + 32];
    char hex[DIGEST_DIGITS + 1] = "";
    SCOPED_BUF(names, S3_HEAD_BYTES_MAX);
    SCOPED_BUF(text, S3_HEAD_BYTES_MAX);
    (void)snprintf(scope, sizeof(scope), "%.8s/%s/s3/aws4_request", r->date, c->region);
    TRY(canonical_request_hash(r, &names, hex));
    TRY(buf_printf(&text, ALGORITHM "\n%s\n%s\n%s", r->date, scope, hex));

    SCOPED(buf_wipe) struct buf key = {.limit_bytes = S3_HEAD_BYTES_MAX};
    TRY(buf_append_str(&key, "AWS4"));
    TRY(buf_append_str(&key, c->secret));
    for (struct slice parts = slice_str(scope); parts.n > 0;) {
        TRY(hmac_chain(&key, piece_cut(&parts, '/')));
    }
    TRY(hmac_chain(&key, buf_slice(&text)));
    hex_encode(buf_slice(&key), hex);
    return buf_printf(out, ALGORITHM " Credential=%s/%s, SignedHeaders=%.*s, Signature=%s", c->key_id, scope,
                      (int)names.len, (const char *)names.base, hex);
}

enum err s3_sign_md5(struct slice content, struct buf *out)
{
    uint8_t digest[MD5_DIGEST_LENGTH];
    return b64_encode(out, slice_make(MD5(content.p, content.n, digest), sizeof(digest)));
}
