#include "bench/micro/verify.h"

#include <openssl/bn.h>
#include <openssl/bytestring.h>
#include <openssl/evp.h>
#include <openssl/rsa.h>

#include "bench/micro/mail.h"
#include "bench/micro/micro.h"
#include "frontend/verify/dkim/dkim_header.h"
#include "frontend/verify/dkim/signatures.h"
#include "frontend/verify/dmarc/dmarc.h"
#include "frontend/verify/spf/spf.h"
#include "proto/base/b64.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"

#define BODY_BYTES ((size_t)50 * 1024)
#define PIECE_BYTES ((size_t)16 * 1024)
#define BYTES_MAX ((size_t)1 << 20)
#define KEY_BITS 2048
#define AUTHOR "mail.example.org" /* the domain of mail_plain's From */
#define NAMES "from:to:cc:subject:date:message-id:reply-to:mime-version:content-type:from:to:subject"

struct verify {
    struct resolver dns; /* first */
    struct verify_mail kind;
    struct buf header, body, record;
};

/* --- the message --- */

/* Of the two largest primes below 2^1024: it is the same in each run, and takes no time to find. */
static RSA *make_key(void)
{
    BIGNUM *p = BN_new(), *q = BN_new(), *n = BN_new(), *e = BN_new(), *d = BN_new();
    BN_CTX *ctx = BN_CTX_new();
    RSA *rsa = RSA_new();
    MICRO_MUST(BN_set_bit(p, KEY_BITS / 2) && BN_set_bit(q, KEY_BITS / 2) && BN_set_word(e, RSA_F4));
    MICRO_MUST(BN_sub_word(p, 105) && BN_sub_word(q, 179) && BN_mul(n, p, q, ctx));
    MICRO_MUST(BN_sub_word(p, 1) && BN_sub_word(q, 1) && BN_mul(p, p, q, ctx) && BN_mod_inverse(d, e, p, ctx) != NULL);
    MICRO_MUST(RSA_set0_key(rsa, n, e, d));
    BN_free(p);
    BN_free(q);
    BN_CTX_free(ctx);
    return rsa;
}

static void make_record(RSA *rsa, struct buf *out)
{
    uint8_t der[KEY_BITS / 4];
    SCOPED(CBB_cleanup) CBB bytes = {0};
    EVP_PKEY *key = EVP_PKEY_new();
    MICRO_MUST(EVP_PKEY_set1_RSA(key, rsa) && CBB_init_fixed(&bytes, der, sizeof(der)));
    MICRO_MUST(EVP_marshal_public_key(&bytes, key));
    MICRO_OK(buf_append_str(out, "v=DKIM1; k=rsa; p="));
    MICRO_OK(b64_encode(out, slice_make(der, CBB_len(&bytes))));
    EVP_PKEY_free(key);
}

/* The header of mail_plain, and its text again and again, as it is or in lines of base64. */
static void make_mail(struct verify *v)
{
    SCOPED_BUF(plain, BYTES_MAX);
    mail_plain(&plain);
    struct slice all = buf_slice(&plain);
    size_t header_bytes = (size_t)((const uint8_t *)memmem(all.p, all.n, "\r\n\r\n", 4) - all.p) + 2;
    struct slice text = slice_sub(all, header_bytes + 2, all.n);
    struct dkim_header_field f;
    for (struct slice rest = slice_sub(all, 0, header_bytes); dkim_header_next(&rest, &f);) {
        if (!slice_ieq_str(f.name, "DKIM-Signature")) {
            MICRO_OK(buf_append_slice(&v->header, f.whole));
        }
    }
    for (size_t at = 0; v->body.len < BODY_BYTES; at = (at + 57) % (text.n - 57)) {
        if (v->kind.base64) {
            MICRO_OK(b64_encode(&v->body, slice_sub(text, at, at + 57)));
            MICRO_OK(buf_append_str(&v->body, "\r\n"));
        } else {
            MICRO_OK(buf_append_slice(&v->body, slice_sub(text, 0, BODY_BYTES - v->body.len)));
        }
    }
}

/* Appends the field to the header. It ends with "b=" so far, and `sha` has had all else that it covers. */
static void add_signed(struct verify *v, RSA *rsa, struct slice field, SHA256_CTX *sha)
{
    uint8_t hash[SHA256_DIGEST_LENGTH];
    uint8_t b[KEY_BITS / 8];
    unsigned n;
    struct dkim_header_field f;
    MICRO_MUST(dkim_header_next(&field, &f));
    dkim_header_hash_own(&f, field, DKIM_RELAXED, sha);
    SHA256_Final(hash, sha);
    MICRO_MUST(RSA_sign(NID_sha256, hash, sizeof(hash), b, &n, rsa));
    MICRO_OK(buf_append_slice(&v->header, f.whole));
    MICRO_OK(b64_encode(&v->header, slice_make(b, n)));
    MICRO_OK(buf_append_str(&v->header, "\r\n"));
}

static void add_signature(struct verify *v, RSA *rsa, const char *beginning)
{
    SCOPED(dkim_header_fini) struct dkim_header fields = {.text = buf_slice(&v->header)};
    SCOPED_BUF(field, BYTES_MAX);
    const struct dkim_header_field none = {0};
    struct dkim_body body;
    SHA256_CTX sha;
    dkim_body_init(&body, DKIM_RELAXED, DKIM_LINES_CRLF);
    dkim_body_write(&body, buf_slice(&v->body));
    dkim_body_finish(&body);
    MICRO_OK(buf_printf(&field, "%s; a=rsa-sha256; c=relaxed/relaxed; s=s1;\r\n t=1; h=" NAMES ";\r\n bh=", beginning));
    MICRO_OK(b64_encode(&field, slice_make(body.hash, sizeof(body.hash))));
    MICRO_OK(buf_append_str(&field, ";\r\n b="));
    SHA256_Init(&sha);
    MICRO_OK(dkim_header_hash_named(&fields, slice_str(NAMES), &none, DKIM_RELAXED, &sha));
    add_signed(v, rsa, buf_slice(&field), &sha);
}

static void add_set(struct verify *v, RSA *rsa)
{
    size_t before = v->header.len;
    SHA256_CTX sha;
    struct dkim_header_field f;
    MICRO_OK(buf_append_str(&v->header, "ARC-Authentication-Results: i=1; list.test; spf=pass; dmarc=pass\r\n"));
    add_signature(v, rsa, "ARC-Message-Signature: i=1; d=list.test");
    SHA256_Init(&sha);
    for (struct slice rest = slice_sub(buf_slice(&v->header), before, SIZE_MAX); dkim_header_next(&rest, &f);) {
        dkim_header_hash_field(&f, DKIM_RELAXED, &sha);
    }
    add_signed(v, rsa, slice_str("ARC-Seal: i=1; a=rsa-sha256; cv=none; d=list.test; s=s1; t=1; b="), &sha);
}

/* --- DNS --- */

static struct slice record_of(const struct verify *v, const char *name)
{
    if (strncmp(name, "s1.", 3) == 0) {
        return buf_slice(&v->record);
    }
    if (strcmp(name, "_dmarc." AUTHOR) == 0) {
        return slice_str("v=DMARC1; p=reject; rua=mailto:reports@" AUTHOR);
    }
    if (strcmp(name, AUTHOR) == 0) {
        return slice_str("v=spf1 ip4:198.51.100.0/24 include:_spf.provider.test -all");
    }
    if (strcmp(name, "_spf.provider.test") == 0) {
        return slice_str("v=spf1 ip6:2001:db8::/32 ip4:203.0.113.0/24 ip4:192.0.2.0/24 ~all");
    }
    return slice_str("");
}

static enum err table_lookup(struct resolver *a, const char *name, enum dns_type type, struct arena *arena,
                             struct dns_answer *out)
{
    struct dns_record record = {.data = record_of((const struct verify *)a, name)};
    const struct dns_answer answer = {
        .name = name, .ttl_s = 300, .records = &record, .n_records = type == DNS_TXT && record.data.n > 0};
    return dns_answer_copy(&answer, arena, out);
}

static void table_prefetch(struct resolver *a, const char *name, enum dns_type type)
{
    (void)a;
    (void)name;
    (void)type;
}

/* --- the benchmark --- */

void *verify_open(struct verify_mail kind)
{
    struct verify *v = mem_zalloc(sizeof(*v));
    RSA *rsa = make_key();
    MICRO_MUST(v != NULL);
    v->dns = (struct resolver){.lookup = table_lookup, .prefetch = table_prefetch};
    v->kind = kind;
    buf_init(&v->header, BYTES_MAX);
    buf_init(&v->body, BYTES_MAX);
    buf_init(&v->record, BYTES_MAX);
    make_record(rsa, &v->record);
    make_mail(v);
    for (uint32_t i = 0; i < kind.signatures; i++) {
        add_signature(v, rsa, i == 0 ? "DKIM-Signature: v=1; d=" AUTHOR : "DKIM-Signature: v=1; d=provider.test");
    }
    if (kind.arc) {
        add_set(v, rsa);
    }
    RSA_free(rsa);
    return v;
}

void verify_run(void *state)
{
    static const uint8_t client[] = {192, 0, 2, 7};
    struct verify *v = state;
    const struct spf_query query = {
        .ip = ip_make(slice_make(client, sizeof(client))), .helo = "mx.provider.test", .sender = "bounces@" AUTHOR};
    struct slice body = buf_slice(&v->body);
    struct verdicts said;
    struct signatures *s;
    SCOPED_ARENA(arena, BYTES_MAX);
    spf_check(&v->dns, &query, &arena, &said.spf);
    dmarc_begin(&v->dns, buf_slice(&v->header), true, &arena, &said.dmarc);
    MICRO_OK(signatures_begin(&v->dns, buf_slice(&v->header), &arena, &s));
    for (size_t at = 0; at < body.n; at += PIECE_BYTES) {
        signatures_write(s, slice_sub(body, at, at + PIECE_BYTES));
    }
    signatures_finish(s, &v->dns, 1, &said);
    dmarc_finish(&v->dns, &arena, &said);
    MICRO_MUST(said.spf.verdict == VERDICT_PASS && said.dmarc.verdict == VERDICT_PASS);
    MICRO_MUST(said.dkim.n == v->kind.signatures && (said.arc.verdict == VERDICT_PASS) == v->kind.arc);
    for (uint32_t i = 0; i < said.dkim.n; i++) {
        MICRO_MUST(said.dkim.list[i].verdict == VERDICT_PASS);
    }
}

void verify_close(void *state)
{
    struct verify *v = state;
    buf_fini(&v->header);
    buf_fini(&v->body);
    buf_fini(&v->record);
    mem_free(v);
}
