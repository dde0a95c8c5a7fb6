#include "frontend/sign/dkim_field.h"

#include "proto/base/b64.h"
#include "proto/base/scope.h"

#define WORD_BYTES 72
#define LINE_BYTES 78

/* The list gets a space where a line will be full. */
static enum err put_names(struct slice names, struct buf *out)
{
    size_t word = 0;
    while (names.n > 0) {
        struct slice name = slice_sub(names, 0, slice_find(names, ':') + 1);
        if (word + name.n > WORD_BYTES) {
            TRY(buf_append_u8(out, ' '));
            word = 0;
        }
        TRY(buf_append_slice(out, name));
        word += name.n;
        names = slice_sub(names, name.n, names.n);
    }
    return OK;
}

/* The value up to "b=", in its relaxed form. */
static enum err put_tags(const struct dkim_field *f, const Pb__DkimKey *key, struct buf *out)
{
    TRY(buf_printf(out, "v=1; a=%s-sha256; c=relaxed/relaxed; d=%.*s; s=%s; t=%lld; h=", dkim_key_type(key),
                   (int)f->domain.n, (const char *)f->domain.p, key->selector, (long long)f->now_s));
    TRY(put_names(f->names, out));
    TRY(buf_append_str(out, "; bh="));
    TRY(b64_encode(out, slice_make(f->digest.body, sizeof(f->digest.body))));
    return buf_append_str(out, "; b=");
}

static enum err put_signature(const struct dkim_field *f, EVP_PKEY *parsed, struct buf *value)
{
    static const char name[] = "dkim-signature:";
    uint8_t hash[SHA256_DIGEST_LENGTH];
    SHA256_CTX header = f->digest.header;
    SCOPED_BUF(base64, DKIM_FIELD_BYTES_MAX);
    SHA256_Update(&header, name, strlen(name));
    SHA256_Update(&header, buf_slice(value).p, value->len);
    SHA256_Final(hash, &header);
    TRY(dkim_key_sign(parsed, slice_make(hash, sizeof(hash)), &base64));
    for (size_t at = 0; at < base64.len; at += WORD_BYTES) {
        if (at > 0) {
            TRY(buf_append_u8(value, ' '));
        }
        TRY(buf_append_slice(value, slice_sub(buf_slice(&base64), at, at + WORD_BYTES)));
    }
    return OK;
}

/* Lines are broken only at spaces, so the relaxed form stays what was signed. */
static enum err put_folded(struct slice value, struct buf *out)
{
    size_t line_start = out->len;
    TRY(buf_append_str(out, "DKIM-Signature:"));
    while (value.n > 0) {
        struct slice word = slice_sub(value, 0, slice_find(value, ' '));
        if (out->len - line_start + 1 + word.n > LINE_BYTES) {
            TRY(buf_append_str(out, "\r\n"));
            line_start = out->len;
        }
        TRY(buf_append_u8(out, ' '));
        TRY(buf_append_slice(out, word));
        value = slice_sub(value, word.n + 1, value.n);
    }
    return buf_append_str(out, "\r\n");
}

enum err dkim_field_write(const struct dkim_field *f, const Pb__DkimKey *key, EVP_PKEY *parsed, struct buf *out)
{
    SCOPED_BUF(value, DKIM_FIELD_BYTES_MAX);
    if (!dkim_selector_valid(key->selector)) {
        return ERR_CORRUPT;
    }
    TRY(put_tags(f, key, &value));
    TRY(put_signature(f, parsed, &value));
    return put_folded(buf_slice(&value), out);
}
