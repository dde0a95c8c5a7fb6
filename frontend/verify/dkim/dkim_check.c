#include "frontend/verify/dkim/dkim_check.h"

#include "frontend/net/fiber.h"
#include <openssl/bytestring.h>
#include <openssl/curve25519.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/rsa.h>

#include "frontend/verify/dkim/rsa_keys.h"
#include "proto/base/scope.h"

#define RSA_BITS_MIN 1024 /* RFC 8301, 3.2 */
#define RSA_BITS_MAX 8192 /* BoringSSL bounds the exponent, so this bounds the work */
#define CLOCK_SLACK_S 300

/* False: the signature has got its verdict. */
static bool decode_or_decide(struct dkim_signature *s, struct slice text, const char *otherwise, struct buf *out)
{
    enum err e = dkim_base64_decode(text, out);
    if (e == ERR_NOMEM) {
        dkim_signature_decide(s, VERDICT_TEMPERROR, "out of memory");
    } else if (e != OK) {
        dkim_signature_decide(s, VERDICT_PERMERROR, otherwise);
    }
    return e == OK;
}

static void decide_by_key(struct dkim_signature *s, bool holds)
{
    if (holds) {
        dkim_signature_decide(s, VERDICT_PASS, "");
    } else {
        dkim_signature_decide(s, VERDICT_FAIL, "signature does not match");
    }
}

/* --- keys --- */

/* Nearly all publish a SubjectPublicKeyInfo, though the RFC's text asks for an RSAPublicKey. NULL: it is neither. */
static RSA *parse_rsa(struct slice der)
{
    CBS in;
    CBS_init(&in, der.p, der.n);
    EVP_PKEY *key = EVP_parse_public_key(&in);
    if (key == NULL) {
        return RSA_public_key_from_bytes(der.p, der.n);
    }
    RSA *rsa = EVP_PKEY_get1_RSA(key);
    EVP_PKEY_free(key);
    return rsa;
}

/* NULL: the signature has got its verdict. */
static RSA *read_rsa(struct dkim_signature *s, struct slice p)
{
    SCOPED_BUF(der, DKIM_BASE64_BYTES_MAX);
    if (!decode_or_decide(s, p, "bad key", &der)) {
        return NULL;
    }
    RSA *rsa = parse_rsa(buf_slice(&der));
    if (rsa == NULL || RSA_bits(rsa) > RSA_BITS_MAX) {
        dkim_signature_decide(s, VERDICT_PERMERROR, "bad key");
    } else if (RSA_bits(rsa) < RSA_BITS_MIN) {
        dkim_signature_decide(s, VERDICT_POLICY, "key is too short");
    } else {
        rsa_keys_keep(p, rsa);
        return rsa;
    }
    RSA_free(rsa);
    return NULL;
}

static void check_rsa(struct dkim_signature *s, struct slice p, struct slice b)
{
    RSA *rsa = rsa_keys_find(p);
    if (rsa == NULL) {
        rsa = read_rsa(s, p);
    }
    if (rsa != NULL) {
        decide_by_key(s, RSA_verify(NID_sha256, s->header_hash, sizeof(s->header_hash), b.p, b.n, rsa));
    }
    RSA_free(rsa);
    ERR_clear_error(); /* TLS on this thread reads the same queue */
}

/* The hash is the message that Ed25519 signs (RFC 8463, 3). */
static void check_ed25519(struct dkim_signature *s, struct slice p, struct slice b)
{
    SCOPED_BUF(decoded, DKIM_BASE64_BYTES_MAX);
    if (!decode_or_decide(s, p, "bad key", &decoded)) {
        return;
    }
    struct slice key = buf_slice(&decoded);
    if (key.n != ED25519_PUBLIC_KEY_LEN) {
        dkim_signature_decide(s, VERDICT_PERMERROR, "bad key");
        return;
    }
    decide_by_key(s,
                  b.n == ED25519_SIGNATURE_LEN && ED25519_verify(s->header_hash, sizeof(s->header_hash), b.p, key.p));
}

static void check_with_key(struct dkim_signature *s, struct slice p)
{
    SCOPED_BUF(b, DKIM_BASE64_BYTES_MAX);
    if (!decode_or_decide(s, s->b, "bad base64", &b)) {
        return;
    }
    if (strcmp(s->key_type, "rsa") == 0) {
        check_rsa(s, p, buf_slice(&b));
    } else {
        check_ed25519(s, p, buf_slice(&b));
    }
}

/* --- key records --- */

static bool parse_record(struct slice text, struct dkim_tags *out)
{
    if (!dkim_tags_parse(text, out) || dkim_tags_find(out, "p") == NULL) {
        return false;
    }
    const struct dkim_tag *v = dkim_tags_find(out, "v");
    return v == NULL || (v == &out->list[0] && slice_eq_str(slice_trim(v->value), "DKIM1"));
}

/* Why the record does not serve this signature, or NULL. The flag t=y is not heeded: many domains never remove it, and
 * their mail would fail DMARC here alone. */
static const char *record_fault(const struct dkim_tags *record, const struct dkim_signature *s)
{
    struct slice services = dkim_tags_get(record, "s", "*");
    if (dkim_tags_get(record, "p", "").n == 0) {
        return "key is revoked";
    }
    if (!slice_ieq_str(dkim_tags_get(record, "k", "rsa"), s->key_type) ||
        !dkim_list_has(dkim_tags_get(record, "h", "sha256"), "sha256")) {
        return "key is for another algorithm";
    }
    if (!dkim_list_has(services, "*") && !dkim_list_has(services, "email")) {
        return "key is not for mail";
    }
    if (s->for_subdomain && dkim_list_has(dkim_tags_get(record, "t", ""), "s")) {
        return "key is not for subdomains";
    }
    return NULL;
}

/* Of several key records the first one counts. Other records come from wildcards. */
static void check_with_answer(struct dkim_signature *s, const struct dns_answer *answer)
{
    struct dkim_tags record;
    size_t i = 0;
    while (i < answer->n_records && !parse_record(answer->records[i].data, &record)) {
        i++;
    }
    if (i == answer->n_records) {
        dkim_signature_decide(s, VERDICT_PERMERROR, "no key");
        return;
    }
    const char *fault = record_fault(&record, s);
    if (fault != NULL) {
        dkim_signature_decide(s, VERDICT_PERMERROR, fault);
        return;
    }
    check_with_key(s, dkim_tags_get(&record, "p", ""));
}

void dkim_check_prefetch(const struct dkim_signature *s, struct resolver *dns)
{
    if (dkim_signature_undecided(s)) {
        dns->prefetch(dns, s->key_name, DNS_TXT);
    }
}

void dkim_check_header(struct dkim_signature *s, struct resolver *dns)
{
    if (!dkim_signature_undecided(s)) {
        return;
    }
    SCOPED_ARENA(arena, DNS_ANSWER_BYTES_MAX);
    struct dns_answer answer;
    enum err e = dns->lookup(dns, s->key_name, DNS_TXT, &arena, &answer);
    if (e == OK) {
        check_with_answer(s, &answer);
        fiber_yield(); /* a message may need 60 of these, and the answers may be cached */
    } else if (e == ERR_INVAL) {
        dkim_signature_decide(s, VERDICT_PERMERROR, "bad domain or selector");
    } else {
        dkim_signature_decide(s, VERDICT_TEMPERROR, "no answer from DNS");
    }
}

/* --- bodies --- */

/* Anybody can add text behind what l= covers (RFC 6376, 8.2). So only a length that is the body's own can pass, and no
 * hash of a part is needed. */
static void check_body(struct dkim_signature *s, const struct dkim_body *body)
{
    SCOPED_BUF(bh, DKIM_BASE64_BYTES_MAX);
    if (!decode_or_decide(s, s->bh, "bad base64", &bh)) {
        return;
    }
    if (s->has_length && s->length < body->bytes) {
        dkim_signature_decide(s, VERDICT_POLICY, "part of the body is not signed");
    } else if ((s->has_length && s->length > body->bytes) ||
               !slice_eq(buf_slice(&bh), slice_make(body->hash, sizeof(body->hash)))) {
        dkim_signature_decide(s, VERDICT_FAIL, "body has changed");
    }
}

/* The key comes last, so a signature that cannot pass waits for no answer. */
void dkim_check_message(struct dkim_signature *s, const struct dkim_body bodies[DKIM_FORMS], struct resolver *dns,
                        int64_t now_s)
{
    if (now_s > CLOCK_SLACK_S && (uint64_t)(now_s - CLOCK_SLACK_S) > s->expires_s) {
        dkim_signature_decide(s, VERDICT_FAIL, "signature has expired");
    }
    if (dkim_signature_undecided(s)) {
        check_body(s, &bodies[s->body_form]);
    }
    dkim_check_header(s, dns);
}
