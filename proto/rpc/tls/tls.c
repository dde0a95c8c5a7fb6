#include "proto/rpc/tls/tls.h"

#include <openssl/err.h>
#include <pthread.h>
#include <stdio.h>

#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "proto/rpc/tls/tls_cas.h"
#include "proto/rpc/tls/tls_internal.h"
#include "proto/tls/tls_groups.h"
#include "proto/tls/tls_pem.h"

struct rpc_tls {
    pthread_mutex_t lock; /* for ctx */
    SSL_CTX *ctx;         /* has our certificate, for both sides. A reload replaces it, and each SSL keeps its own */
    struct rpc_cas cas;
};

/* BoringSSL's defaults for TLS 1.3, and the two other kinds of keys that cert-manager makes: P-521 and Ed25519. */
static const uint16_t signature_algorithms[] = {SSL_SIGN_ECDSA_SECP256R1_SHA256, SSL_SIGN_RSA_PSS_RSAE_SHA256,
                                                SSL_SIGN_RSA_PKCS1_SHA256,       SSL_SIGN_ECDSA_SECP384R1_SHA384,
                                                SSL_SIGN_RSA_PSS_RSAE_SHA384,    SSL_SIGN_RSA_PKCS1_SHA384,
                                                SSL_SIGN_ECDSA_SECP521R1_SHA512, SSL_SIGN_RSA_PSS_RSAE_SHA512,
                                                SSL_SIGN_RSA_PKCS1_SHA512,       SSL_SIGN_ED25519};

/* --- connections --- */

/* BoringSSL calls it for the peer's certificates. */
static int tls_verify(X509_STORE_CTX *ctx, void *arg)
{
    const SSL *ssl = X509_STORE_CTX_get_ex_data(ctx, SSL_get_ex_data_X509_STORE_CTX_idx());
    struct rpc_tls_peer *peer = SSL_get_app_data(ssl);
    const struct rpc_shown shown = {X509_STORE_CTX_get0_cert(ctx), X509_STORE_CTX_get0_untrusted(ctx),
                                    !SSL_is_server(ssl)};
    const struct rpc_ca *ca = NULL;
    int verdict = rpc_cas_verify(arg, shown, &ca);
    if (verdict == X509_V_OK && shown.by_server && ca->caller != RPC_CALLER_NODE) {
        verdict = X509_V_ERR_APPLICATION_VERIFICATION;
    }
    X509_STORE_CTX_set_error(ctx, verdict);
    if (verdict != X509_V_OK) {
        return 0;
    }
    *peer = (struct rpc_tls_peer){.caller = ca->caller, .ca = ca};
    return 1;
}

SSL *rpc_tls_ssl_new(const struct rpc_tls *tls, struct tls_io *io, bool accepted, struct rpc_tls_peer *peer)
{
    pthread_mutex_t *lock = (pthread_mutex_t *)(uintptr_t)&tls->lock;
    (void)pthread_mutex_lock(lock);
    SSL *ssl = tls_io_ssl_new(tls->ctx, io);
    (void)pthread_mutex_unlock(lock);
    *peer = (struct rpc_tls_peer){.caller = RPC_CALLER_ANYBODY};
    if (ssl == NULL || SSL_set_app_data(ssl, peer) != 1) {
        SSL_free(ssl);
        return NULL;
    }
    if (accepted) {
        SSL_set_accept_state(ssl);
    } else {
        SSL_set_connect_state(ssl);
    }
    return ssl;
}

bool rpc_tls_peer_trusted(const struct rpc_tls_peer *peer)
{
    uint64_t until_ms = peer->ca == NULL ? 0 : __atomic_load_n(&peer->ca->trusted_until_ms, __ATOMIC_RELAXED);
    return until_ms == 0 || clock_mono_ms(clock_system()) < until_ms;
}

/* The verdict on the peer's certificate says more than BoringSSL's CERTIFICATE_VERIFY_FAILED. */
void rpc_tls_failure_text(const SSL *ssl, char *out, size_t n)
{
    const char *reason = ERR_reason_error_string(ERR_peek_error());
    long verdict = SSL_get_verify_result(ssl);
    if (reason == NULL) {
        reason = "TLS failed";
    }
    if (!rpc_tls_peer_trusted(SSL_get_app_data(ssl))) {
        (void)snprintf(out, n, "the CA of the other side was removed from the trusted CAs");
    } else if (verdict == X509_V_OK || verdict == X509_V_ERR_INVALID_CALL) { /* or no certificate came */
        (void)snprintf(out, n, "%s", reason);
    } else {
        (void)snprintf(out, n, "%s: %s", reason, X509_verify_cert_error_string(verdict));
    }
}

/* --- how long certificates are valid --- */

static void period_narrow(struct rpc_tls_period *p, const X509 *x)
{
    int64_t from_s = 0;
    int64_t until_s;
    if (tls_unix_time(X509_get0_notBefore(x), &from_s) && from_s > p->from_s) {
        p->from_s = from_s;
    }
    if (!tls_unix_time(X509_get0_notAfter(x), &until_s) || until_s > p->until_s) {
        return;
    }
    if (until_s < p->until_s || until_s - from_s > p->lifetime_s) {
        p->until_s = until_s;
        p->lifetime_s = until_s - from_s;
    }
}

static struct rpc_shown context_shown(const SSL_CTX *ctx)
{
    struct rpc_shown shown = {.leaf = SSL_CTX_get0_certificate(ctx)};
    (void)SSL_CTX_get0_chain_certs(ctx, &shown.chain); /* it stays NULL */
    return shown;
}

struct rpc_tls_period rpc_tls_issuers_period(const struct rpc_tls *tls)
{
    const struct rpc_shown own = context_shown(tls->ctx);
    struct rpc_tls_period p = {.until_s = INT64_MAX};
    for (size_t i = 0; i < sk_X509_num(own.chain); i++) {
        period_narrow(&p, sk_X509_value(own.chain, i));
    }
    return p;
}

struct rpc_tls_period rpc_tls_own_period(const struct rpc_tls *tls)
{
    struct rpc_tls_period p = rpc_tls_issuers_period(tls);
    period_narrow(&p, context_shown(tls->ctx).leaf);
    return p;
}

static bool cas_period(const struct rpc_tls *tls, enum rpc_caller caller, int64_t begun_by_s,
                       struct rpc_tls_period *out)
{
    bool found = false;
    *out = (struct rpc_tls_period){.until_s = INT64_MAX};
    for (const struct rpc_ca *ca = tls->cas.first; ca != NULL; ca = ca->next) {
        struct rpc_tls_period own = {.until_s = INT64_MAX};
        period_narrow(&own, ca->certificate);
        if (ca->listed && ca->caller == caller && own.from_s <= begun_by_s) {
            period_narrow(out, ca->certificate);
            found = true;
        }
    }
    return found;
}

/* A CA that is listed ahead of its time counts only if there is no other. */
bool rpc_tls_cas_period(const struct rpc_tls *tls, enum rpc_caller caller, struct rpc_tls_period *out)
{
    return cas_period(tls, caller, clock_wall_s(clock_system()), out) || cas_period(tls, caller, INT64_MAX, out);
}

/* --- whether a new certificate may replace the old one --- */

static int verdict_by_time(const SSL_CTX *ctx)
{
    int64_t now_s = clock_wall_s(clock_system());
    struct rpc_tls_period p = {.until_s = INT64_MAX};
    period_narrow(&p, SSL_CTX_get0_certificate(ctx));
    if (now_s < p.from_s) {
        return X509_V_ERR_CERT_NOT_YET_VALID;
    }
    return now_s > p.until_s ? X509_V_ERR_CERT_HAS_EXPIRED : X509_V_OK;
}

/* Nodes dial each other, so a node's certificate must be good for both sides. */
static int verdict_as_node(const SSL_CTX *ctx, const struct rpc_cas *cas)
{
    const struct rpc_ca *ca;
    struct rpc_shown own = context_shown(ctx);
    int verdict = rpc_cas_verify(cas, own, &ca);
    own.by_server = true;
    return verdict != X509_V_OK ? verdict : rpc_cas_verify(cas, own, &ca);
}

/* Only a node has the CAs by which others check it. */
static enum err successor_check(const SSL_CTX *old, const SSL_CTX *fresh, const struct rpc_cas *cas,
                                const struct rpc_tls_config *cfg, struct buf *why)
{
    int verdict = verdict_by_time(old) == X509_V_OK ? verdict_by_time(fresh) : X509_V_OK;
    if (verdict == X509_V_OK && cfg->node && verdict_as_node(old, cas) == X509_V_OK) {
        verdict = verdict_as_node(fresh, cas);
    }
    if (verdict == X509_V_OK) {
        return OK;
    }
    if (why != NULL) {
        (void)!buf_printf(why, "%s: other processes would refuse this certificate: %s", cfg->certificate,
                          X509_verify_cert_error_string(verdict)); /* the error is enough */
    }
    return ERR_TLS;
}

/* --- life --- */

static SSL_CTX *context_new(struct rpc_tls *tls)
{
    SSL_CTX *c = SSL_CTX_new(TLS_method());
    if (c == NULL) {
        return NULL;
    }
    bool ok = SSL_CTX_set_min_proto_version(c, TLS1_3_VERSION) == 1 &&
              SSL_CTX_set_max_proto_version(c, TLS1_3_VERSION) == 1 && SSL_CTX_set1_curves_list(c, TLS_GROUPS) == 1 &&
              SSL_CTX_set_verify_algorithm_prefs(c, signature_algorithms,
                                                 sizeof(signature_algorithms) / sizeof(signature_algorithms[0])) == 1;
    SSL_CTX_set_verify(c, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
    SSL_CTX_set_cert_verify_callback(c, tls_verify, &tls->cas);
    (void)SSL_CTX_set_session_cache_mode(c, SSL_SESS_CACHE_OFF); /* returns the old mode */
    (void)SSL_CTX_set_options(c, SSL_OP_NO_TICKET);              /* every connection proves itself anew */
    (void)SSL_CTX_set_mode(c, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    if (!ok) {
        SSL_CTX_free(c);
        return NULL;
    }
    return c;
}

static void context_free(SSL_CTX **ctx)
{
    SSL_CTX_free(*ctx);
}

enum err rpc_tls_reload(struct rpc_tls *tls, const struct rpc_tls_config *cfg, struct buf *why)
{
    if (cfg->n_cas == 0) {
        if (why != NULL) {
            (void)!buf_printf(why, "%s: no CA is configured to verify other processes",
                              cfg->certificate); /* the error is enough */
        }
        return ERR_TLS;
    }
    ERR_clear_error();
    SCOPED(rpc_cas_fini) struct rpc_cas cas = {NULL};
    SCOPED(context_free) SSL_CTX *ctx = context_new(tls);
    TRY_ALLOC(ctx);
    TRY(tls_pem_identity(ctx, cfg->certificate, cfg->key, why));
    TRY(rpc_cas_read(&cas, cfg, why));
    SSL_CTX *old = tls->ctx;
    if (old != NULL) {
        TRY(successor_check(old, ctx, &cas, cfg, why));
    }
    rpc_cas_replace(&tls->cas, &cas, cfg->grace_ms);
    (void)pthread_mutex_lock(&tls->lock);
    tls->ctx = ctx;
    (void)pthread_mutex_unlock(&tls->lock);
    ctx = old;
    return OK;
}

enum err rpc_tls_open(const struct rpc_tls_config *cfg, struct rpc_tls **out, struct buf *why)
{
    struct rpc_tls *tls = mem_alloc(sizeof(*tls));
    TRY_ALLOC(tls);
    *tls = (struct rpc_tls){.lock = PTHREAD_MUTEX_INITIALIZER};
    enum err e = rpc_tls_reload(tls, cfg, why);
    if (e != OK) {
        rpc_tls_close(tls);
        return e;
    }
    *out = tls;
    return OK;
}

void rpc_tls_close(struct rpc_tls *tls)
{
    if (tls == NULL) {
        return;
    }
    rpc_cas_fini(&tls->cas);
    SSL_CTX_free(tls->ctx);
    mem_free(tls);
}
