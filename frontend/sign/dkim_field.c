#include "frontend/sign/dkim_field.h"

#include "frontend/verify/dkim/dkim_header.h"
#include "proto/base/b64.h"
#include "proto/base/scope.h"

#define WORD_BYTES 72
#define LINE_BYTES 78

struct writing {
    const struct dkim_field *f;
    const Pb__DkimKey *key;
    EVP_PKEY *parsed;
};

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

static enum err put_signer(const struct writing *w, struct buf *out)
{
    return buf_printf(out, "d=%.*s; s=%s; t=%lld;", (int)w->f->domain.n, (const char *)w->f->domain.p, w->key->selector,
                      (long long)w->f->now_s);
}

/* What follows the first tag, up to "b=". */
static enum err put_tags(const struct writing *w, struct buf *out)
{
    const struct dkim_field *f = w->f;
    TRY(buf_printf(out, "; a=%s-sha256; c=relaxed/relaxed; ", dkim_key_type(w->key)));
    TRY(put_signer(w, out));
    TRY(buf_append_str(out, " h="));
    TRY(put_names(f->names, out));
    TRY(buf_append_str(out, "; bh="));
    TRY(b64_encode(out, slice_make(f->digest.body, sizeof(f->digest.body))));
    return buf_append_str(out, "; b=");
}

static void hash_field(struct slice text, SHA256_CTX *sha)
{
    struct dkim_header_field f;
    if (dkim_header_next(&text, &f)) {
        dkim_header_hash_field(&f, DKIM_RELAXED, sha);
    }
}

/* The field ends with "b=" so far. before: has had all else that it covers. */
static enum err put_signature(const struct writing *w, const SHA256_CTX *before, struct buf *field)
{
    uint8_t hash[SHA256_DIGEST_LENGTH];
    SHA256_CTX sha = *before;
    struct slice rest = buf_slice(field);
    struct dkim_header_field own;
    SCOPED_BUF(base64, DKIM_FIELD_BYTES_MAX);
    if (!dkim_header_next(&rest, &own)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    dkim_header_hash_own(&own, rest, DKIM_RELAXED, &sha);
    SHA256_Final(hash, &sha);
    TRY(dkim_key_sign(w->parsed, slice_make(hash, sizeof(hash)), &base64));
    for (size_t at = 0; at < base64.len; at += WORD_BYTES) {
        if (at > 0) {
            TRY(buf_append_u8(field, ' '));
        }
        TRY(buf_append_slice(field, slice_sub(buf_slice(&base64), at, at + WORD_BYTES)));
    }
    return OK;
}

/* Lines are broken only at spaces, so the relaxed form stays what was signed. */
static enum err put_folded(struct slice field, struct buf *out)
{
    size_t line_start = out->len;
    size_t name_bytes = slice_find(field, ' ');
    struct slice value = slice_sub(field, name_bytes + 1, field.n);
    TRY(buf_append_slice(out, slice_sub(field, 0, name_bytes)));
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

static enum err write_dkim(const struct writing *w, struct buf *out)
{
    SCOPED_BUF(field, DKIM_FIELD_BYTES_MAX);
    TRY(buf_append_str(&field, "DKIM-Signature: v=1"));
    TRY(put_tags(w, &field));
    TRY(put_signature(w, &w->f->digest.header, &field));
    return put_folded(buf_slice(&field), out);
}

/* The seal of a chain that has failed covers only its own set (RFC 8617, 5.1.2). */
static enum err put_seal(const struct writing *w, struct slice results, struct slice signature, struct buf *field)
{
    const struct arc_result *arc = w->f->arc;
    SHA256_CTX sha;
    SHA256_Init(&sha);
    if (arc->chain != NULL) {
        sha = *arc->chain;
    }
    hash_field(results, &sha);
    hash_field(signature, &sha);
    TRY(buf_printf(field, "ARC-Seal: i=%u; a=%s-sha256; cv=%s; ", arc->instances + 1, dkim_key_type(w->key),
                   verdict_name(arc->verdict)));
    TRY(put_signer(w, field));
    TRY(buf_append_str(field, " b="));
    return put_signature(w, &sha, field);
}

static enum err write_set(const struct writing *w, struct buf *out)
{
    const struct dkim_field *f = w->f;
    SCOPED_BUF(results, f->results.n + LINE_BYTES);
    SCOPED_BUF(signature, DKIM_FIELD_BYTES_MAX);
    SCOPED_BUF(seal, DKIM_FIELD_BYTES_MAX);
    TRY(buf_printf(&results, "ARC-Authentication-Results: i=%u; %.*s\r\n", f->arc->instances + 1, (int)f->results.n,
                   (const char *)f->results.p));
    TRY(buf_printf(&signature, "ARC-Message-Signature: i=%u", f->arc->instances + 1));
    TRY(put_tags(w, &signature));
    TRY(put_signature(w, &f->digest.header, &signature));
    TRY(put_seal(w, buf_slice(&results), buf_slice(&signature), &seal));
    TRY(put_folded(buf_slice(&seal), out));
    TRY(put_folded(buf_slice(&signature), out));
    return buf_append_slice(out, buf_slice(&results));
}

enum err dkim_field_write(const struct dkim_field *f, const Pb__DkimKey *key, EVP_PKEY *parsed, struct buf *out)
{
    const struct writing w = {.f = f, .key = key, .parsed = parsed};
    if (!dkim_selector_valid(key->selector)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (f->arc != NULL) {
        return write_set(&w, out);
    }
    return write_dkim(&w, out);
}
