#include "frontend/net/tls_client.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/sha.h>
#include <openssl/x509v3.h>

#include "frontend/net/tls_internal.h"
#include "proto/base/explain.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/tls/tls_groups.h"
#include "proto/tls/tls_pem.h"

/* Certificates of a server's chain that may be DANE's trust anchor. */
#define CHAIN_DEPTH_MAX 10

/* RFC 7218 */
enum { USAGE_DANE_TA = 2, USAGE_DANE_EE = 3 };
enum { SELECTOR_CERT = 0, SELECTOR_SPKI = 1 };
enum { MATCHING_FULL = 0, MATCHING_SHA256 = 1, MATCHING_SHA512 = 2 };

/* BoringSSL's defaults are a browser's. Mail servers also have certificates of P-521 and Ed25519. */
static const uint16_t signatures[] = {SSL_SIGN_ECDSA_SECP256R1_SHA256, SSL_SIGN_ECDSA_SECP384R1_SHA384,
                                      SSL_SIGN_ECDSA_SECP521R1_SHA512, SSL_SIGN_ED25519,
                                      SSL_SIGN_RSA_PSS_RSAE_SHA256,    SSL_SIGN_RSA_PSS_RSAE_SHA384,
                                      SSL_SIGN_RSA_PSS_RSAE_SHA512,    SSL_SIGN_RSA_PKCS1_SHA256,
                                      SSL_SIGN_RSA_PKCS1_SHA384,       SSL_SIGN_RSA_PKCS1_SHA512,
                                      SSL_SIGN_RSA_PKCS1_SHA1,         SSL_SIGN_ECDSA_SHA1};
#define N_SIGNATURES (sizeof(signatures) / sizeof(signatures[0]))
#define N_LEGACY_SIGNATURES 2 /* the last ones */

#define CURVES TLS_GROUPS ":P-521"
/* Later versions of BoringSSL leave some ciphers out of ALL. Names that a version does not have are ignored. */
#define LEGACY_CIPHERS "ALL:ECDHE-RSA-AES128-SHA256:DES-CBC3-SHA"

static enum err legacy_configure(SSL_CTX *ctx)
{
    if (ctx == NULL || !SSL_CTX_set_min_proto_version(ctx, TLS1_VERSION) || !SSL_CTX_set1_curves_list(ctx, CURVES) ||
        !SSL_CTX_set_cipher_list(ctx, LEGACY_CIPHERS) ||
        !SSL_CTX_set_verify_algorithm_prefs(ctx, signatures, N_SIGNATURES)) {
        return ERR_NOMEM;
    }
    return OK;
}

static enum err client_configure(SSL_CTX *ctx, const char *authorities_pem, struct buf *why)
{
    if (ctx == NULL || !SSL_CTX_set_min_proto_version(ctx, TLS1_2_VERSION) || !SSL_CTX_set1_curves_list(ctx, CURVES) ||
        !SSL_CTX_set_verify_algorithm_prefs(ctx, signatures, N_SIGNATURES - N_LEGACY_SIGNATURES)) {
        return ERR_NOMEM;
    }
    if (authorities_pem != NULL && tls_pem_trust(ctx, authorities_pem) != OK) {
        return EXPLAIN(why, ERR_TLS, "%s cannot be read, or has no certificates in PEM format", authorities_pem);
    }
    return OK;
}

static enum err contexts_make(struct tls_client *c, const char *authorities_pem, struct buf *why)
{
    c->ssl_ctx = SSL_CTX_new(TLS_method());
    c->legacy_ctx = SSL_CTX_new(TLS_method());
    TRY(legacy_configure(c->legacy_ctx));
    TRY(client_configure(c->ssl_ctx, authorities_pem, why));
    if (SSL_CTX_set_ex_data(c->ssl_ctx, 0, c) != 1) {
        return ERR_NOMEM;
    }
    return OK;
}

enum err tls_client_new(const char *authorities_pem, struct tls_client **out, struct buf *why)
{
    struct tls_client *c = mem_zalloc(sizeof(*c));
    TRY_ALLOC(c);
    enum err err = contexts_make(c, authorities_pem, why);
    ERR_clear_error();
    if (err != OK) {
        tls_client_free(c);
        return err;
    }
    *out = c;
    return OK;
}

static bool authority_add(void *store, X509 *x, size_t index)
{
    (void)index;
    return X509_STORE_add_cert(store, x) == 1;
}

enum err tls_client_new_trusting(struct slice pem, struct tls_client **out, struct buf *why)
{
    struct tls_client *c;
    TRY(tls_client_new(NULL, &c, why));
    enum err err =
        tls_pem_parse_certificates("the CA file", pem, authority_add, SSL_CTX_get_cert_store(c->ssl_ctx), why);
    ERR_clear_error();
    if (err != OK) {
        tls_client_free(c);
        return err;
    }
    *out = c;
    return OK;
}

void tls_client_free(struct tls_client *c)
{
    if (c != NULL) {
        SSL_CTX_free(c->ssl_ctx);
        SSL_CTX_free(c->legacy_ctx);
        for (size_t i = 0; i < TLS_CLIENT_ANCHORS_MAX; i++) {
            X509_free(c->anchors[i]);
        }
        mem_free(c);
    }
}

/* --- the authorities that were needed --- */

static void anchor_note(struct tls_client *c, X509 *anchor)
{
    for (size_t i = 0; i < TLS_CLIENT_ANCHORS_MAX; i++) {
        X509 *known = NULL;
        if (__atomic_compare_exchange_n(&c->anchors[i], &known, anchor, false, __ATOMIC_ACQ_REL, __ATOMIC_ACQUIRE)) {
            X509_up_ref(anchor);
            return;
        }
        if (X509_cmp(known, anchor) == 0) {
            return;
        }
    }
}

static void anchor_bio_drop(BIO **bio)
{
    BIO_free(*bio);
}

static enum err anchor_append(X509 *anchor, struct buf *out)
{
    SCOPED(anchor_bio_drop) BIO *bio = BIO_new(BIO_s_mem());
    const uint8_t *pem;
    size_t n;
    if (bio == NULL || PEM_write_bio_X509(bio, anchor) != 1 || BIO_mem_contents(bio, &pem, &n) != 1) {
        ERR_clear_error();
        return ERR_NOMEM;
    }
    return buf_append(out, pem, n);
}

enum err tls_client_anchors(const struct tls_client *c, struct buf *out)
{
    for (size_t i = 0; i < TLS_CLIENT_ANCHORS_MAX; i++) {
        X509 *anchor = __atomic_load_n(&c->anchors[i], __ATOMIC_ACQUIRE);
        if (anchor != NULL) {
            TRY(anchor_append(anchor, out));
        }
    }
    return OK;
}

/* --- a chain up to a trusted certificate, and the name in it --- */

bool tls_name_is_address(const char *name)
{
    struct in6_addr address;
    return inet_pton(AF_INET, name, &address) == 1 || inet_pton(AF_INET6, name, &address) == 1;
}

static bool certifies(X509 *leaf, const char *name)
{
    if (name == NULL) {
        return false;
    }
    if (tls_name_is_address(name)) {
        return X509_check_ip_asc(leaf, name, 0) == 1;
    }
    return X509_check_host(leaf, name, strlen(name), X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS, NULL) == 1;
}

static void store_ctx_drop(X509_STORE_CTX **ctx)
{
    X509_STORE_CTX_free(*ctx);
}

/* If `client` is not NULL, it notes the authority of a good chain. */
static enum tls_verdict verify_chain(struct tls_client *client, X509_STORE *trusted, STACK_OF(X509) * chain,
                                     const char *name, const char *other)
{
    X509 *leaf = sk_X509_value(chain, 0);
    SCOPED(store_ctx_drop) X509_STORE_CTX *ctx = X509_STORE_CTX_new();
    if (ctx == NULL || !X509_STORE_CTX_init(ctx, trusted, leaf, chain) ||
        !X509_STORE_CTX_set_default(ctx, "ssl_server")) {
        return TLS_VERDICT_NO_HANDSHAKE;
    }
    /* A trusted certificate ends the chain, also one that is no root. */
    X509_STORE_CTX_set_flags(ctx, X509_V_FLAG_PARTIAL_CHAIN | X509_V_FLAG_TRUSTED_FIRST);
    if (X509_verify_cert(ctx) != 1) {
        if (X509_STORE_CTX_get_error(ctx) == X509_V_ERR_CERT_HAS_EXPIRED) {
            return TLS_VERDICT_EXPIRED;
        }
        return TLS_VERDICT_UNTRUSTED;
    }
    if (!certifies(leaf, name) && !certifies(leaf, other)) {
        return TLS_VERDICT_OTHER_NAME;
    }
    if (client != NULL) {
        const STACK_OF(X509) *verified = X509_STORE_CTX_get0_chain(ctx);
        anchor_note(client, sk_X509_value(verified, sk_X509_num(verified) - 1));
    }
    return TLS_VERDICT_GOOD;
}

/* --- DANE --- */

bool tlsa_usable(const struct tlsa *r)
{
    if ((r->usage != USAGE_DANE_TA && r->usage != USAGE_DANE_EE) || r->selector > SELECTOR_SPKI) {
        return false;
    }
    return (r->matching == MATCHING_FULL && r->data.n > 0) ||
           (r->matching == MATCHING_SHA256 && r->data.n == SHA256_DIGEST_LENGTH) ||
           (r->matching == MATCHING_SHA512 && r->data.n == SHA512_DIGEST_LENGTH);
}

/* Whether a record of this usage and selector names the n bytes of `der`, which this frees. */
static bool tlsa_names_bytes(const struct tls_peer *peer, uint8_t usage, uint8_t selector, uint8_t *der, int n)
{
    if (n <= 0) {
        return false;
    }
    uint8_t sha256[SHA256_DIGEST_LENGTH];
    uint8_t sha512[SHA512_DIGEST_LENGTH];
    const struct slice forms[] = {[MATCHING_FULL] = slice_make(der, (size_t)n),
                                  [MATCHING_SHA256] = slice_make(SHA256(der, (size_t)n, sha256), sizeof(sha256)),
                                  [MATCHING_SHA512] = slice_make(SHA512(der, (size_t)n, sha512), sizeof(sha512))};
    bool named = false;
    for (size_t i = 0; i < peer->n_records && !named; i++) {
        const struct tlsa *r = &peer->records[i];
        named = tlsa_usable(r) && r->usage == usage && r->selector == selector && slice_eq(r->data, forms[r->matching]);
    }
    OPENSSL_free(der);
    return named;
}

static bool tlsa_names(const struct tls_peer *peer, uint8_t usage, X509 *x)
{
    uint8_t *der = NULL;
    int n = i2d_X509_PUBKEY(X509_get_X509_PUBKEY(x), &der);
    if (tlsa_names_bytes(peer, usage, SELECTOR_SPKI, der, n)) {
        return true;
    }
    der = NULL;
    n = i2d_X509(x, &der);
    return tlsa_names_bytes(peer, usage, SELECTOR_CERT, der, n);
}

/* Trust anchors are the issuers in the chain that a record names, and certificates that stand whole in a record: those
 * the server need not send (RFC 7672, 3.1.2). Returns how many there are. */
static int collect_anchors(const struct tls_peer *peer, STACK_OF(X509) * chain, X509_STORE *anchors)
{
    int n = 0;
    for (size_t i = 1; i < size_min(sk_X509_num(chain), CHAIN_DEPTH_MAX); i++) {
        if (tlsa_names(peer, USAGE_DANE_TA, sk_X509_value(chain, i))) {
            n += X509_STORE_add_cert(anchors, sk_X509_value(chain, i));
        }
    }
    for (size_t i = 0; i < peer->n_records; i++) {
        const struct tlsa *r = &peer->records[i];
        if (r->usage != USAGE_DANE_TA || r->selector != SELECTOR_CERT || r->matching != MATCHING_FULL) {
            continue;
        }
        const uint8_t *p = r->data.p;
        X509 *x = d2i_X509(NULL, &p, (long)r->data.n);
        if (x != NULL) {
            n += X509_STORE_add_cert(anchors, x);
        }
        X509_free(x);
    }
    return n;
}

static enum tls_verdict verify_by_dane(STACK_OF(X509) * chain, const struct tls_peer *peer)
{
    if (tlsa_names(peer, USAGE_DANE_EE, sk_X509_value(chain, 0))) {
        return TLS_VERDICT_GOOD; /* whatever its names and dates (RFC 7672, 3.1.1) */
    }
    X509_STORE *anchors = X509_STORE_new();
    if (anchors == NULL) {
        return TLS_VERDICT_NO_HANDSHAKE;
    }
    enum tls_verdict verdict = TLS_VERDICT_NO_TLSA_MATCH;
    if (collect_anchors(peer, chain, anchors) > 0) {
        verdict = verify_chain(NULL, anchors, chain, peer->name, peer->other_name);
    }
    X509_STORE_free(anchors);
    return verdict;
}

enum tls_verdict tls_client_verify(const SSL *ssl, const struct tls_peer *peer)
{
    STACK_OF(X509) *chain = SSL_get_peer_full_cert_chain(ssl);
    enum tls_verdict verdict = TLS_VERDICT_GOOD;
    if (sk_X509_num(chain) == 0) {
        verdict = TLS_VERDICT_UNTRUSTED;
    } else if (peer->check == TLS_CHECK_DANE) {
        verdict = verify_by_dane(chain, peer);
    } else if (peer->check == TLS_CHECK_PKIX) {
        const SSL_CTX *ctx = SSL_get_SSL_CTX(ssl);
        verdict = verify_chain(SSL_CTX_get_ex_data(ctx, 0), SSL_CTX_get_cert_store(ctx), chain, peer->name, NULL);
    }
    ERR_clear_error(); /* else a handshake that goes on would take these errors for its own */
    return verdict;
}

const char *tls_verdict_text(enum tls_verdict verdict)
{
    static const char *const texts[] = {
        [TLS_VERDICT_GOOD] = "the certificate is accepted",
        [TLS_VERDICT_NOT_OFFERED] = "STARTTLS is not offered",
        [TLS_VERDICT_NO_HANDSHAKE] = "the TLS handshake failed",
        [TLS_VERDICT_UNTRUSTED] = "the certificate is not trusted",
        [TLS_VERDICT_EXPIRED] = "the certificate has expired",
        [TLS_VERDICT_OTHER_NAME] = "the certificate is for another name",
        [TLS_VERDICT_NO_TLSA_MATCH] = "the certificate matches no TLSA record",
    };
    return texts[verdict];
}
