#include "proto/rpc/tls/tls_cas.h"

#include <openssl/err.h>

#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/mem.h"
#include "proto/tls/tls_pem.h"

static struct rpc_ca *cas_first(const struct rpc_cas *cas)
{
    return __atomic_load_n(&cas->first, __ATOMIC_ACQUIRE);
}

static void cas_push(struct rpc_cas *cas, struct rpc_ca *ca)
{
    ca->next = cas->first;
    __atomic_store_n(&cas->first, ca, __ATOMIC_RELEASE);
}

static bool ca_listed(const struct rpc_ca *ca)
{
    return __atomic_load_n(&ca->listed, __ATOMIC_RELAXED);
}

/* A CA stays the same one when its certificate is renewed with the old key. */
static bool same_ca(X509 *a, X509 *b)
{
    return X509_NAME_cmp(X509_get_subject_name(a), X509_get_subject_name(b)) == 0 &&
           ASN1_STRING_cmp(X509_get0_pubkey_bitstr(a), X509_get0_pubkey_bitstr(b)) == 0;
}

/* --- reading --- */

struct ca_use {
    struct rpc_cas *cas;
    enum rpc_caller caller;
};

/* PARTIAL_CHAIN: trust begins at the given CA, also at one that another CA issued. Without it two CAs below one root
 * could not be told apart. */
static bool take_ca(void *user, X509 *x, size_t index)
{
    const struct ca_use *u = user;
    struct rpc_ca *ca = mem_alloc(sizeof(*ca));
    (void)index;
    if (ca == NULL) {
        return false;
    }
    (void)X509_up_ref(x); /* cannot fail */
    *ca = (struct rpc_ca){.certificate = x, .store = X509_STORE_new(), .caller = u->caller, .listed = true};
    cas_push(u->cas, ca);
    return ca->store != NULL && X509_STORE_set_flags(ca->store, X509_V_FLAG_PARTIAL_CHAIN) == 1 &&
           X509_STORE_add_cert(ca->store, x) == 1;
}

/* The certificates of a CA that stands for two kinds get the rights of the first. */
static enum err restricted_cas_check(const struct rpc_cas *cas, struct buf *why)
{
    for (const struct rpc_ca *a = cas->first; a != NULL; a = a->next) {
        for (const struct rpc_ca *b = cas->first; b != NULL && a->caller >= RPC_CALLER_RELAY; b = b->next) {
            if (a->caller != b->caller && same_ca(a->certificate, b->certificate)) {
                return EXPLAIN(why, ERR_TLS,
                               "MX frontends and relays must each have a CA that signs for no other kind of process");
            }
        }
    }
    return OK;
}

enum err rpc_cas_read(struct rpc_cas *cas, const struct rpc_tls_config *cfg, struct buf *why)
{
    for (size_t i = 0; i < cfg->n_cas; i++) {
        struct ca_use use = {cas, cfg->callers == NULL ? RPC_CALLER_NODE : cfg->callers[i]};
        TRY(tls_pem_certificates(cfg->cas[i], take_ca, &use, why));
    }
    return restricted_cas_check(cas, why);
}

void rpc_cas_fini(struct rpc_cas *cas)
{
    while (cas->first != NULL) {
        struct rpc_ca *ca = cas->first;
        cas->first = ca->next;
        X509_STORE_free(ca->store);
        X509_free(ca->certificate);
        mem_free(ca);
    }
}

/* --- replacing --- */

static struct rpc_ca *cas_find(const struct rpc_cas *cas, const struct rpc_ca *like)
{
    struct rpc_ca *ca = cas->first;
    while (ca != NULL && !(ca->caller == like->caller && X509_cmp(ca->certificate, like->certificate) == 0)) {
        ca = ca->next;
    }
    return ca;
}

/* Moves over the CAs that are new, and lists those again that have come back. */
static void cas_add(struct rpc_cas *cas, struct rpc_cas *fresh)
{
    for (struct rpc_ca **at = &fresh->first; *at != NULL;) {
        struct rpc_ca *ca = *at;
        struct rpc_ca *known = cas_find(cas, ca);
        if (known == NULL) {
            *at = ca->next;
            cas_push(cas, ca);
        } else {
            __atomic_store_n(&known->listed, true, __ATOMIC_RELAXED);
            at = &ca->next;
        }
    }
}

/* The listed CA that this certificate belongs to, or NULL. */
static const struct rpc_ca *cas_listed_as(const struct rpc_cas *cas, enum rpc_caller caller, X509 *x)
{
    const struct rpc_ca *ca = cas_first(cas);
    while (ca != NULL && !(ca->caller == caller && ca_listed(ca) && same_ca(ca->certificate, x))) {
        ca = ca->next;
    }
    return ca;
}

/* New CAs count before old ones stop to, so that no handshake falls between the two. */
void rpc_cas_replace(struct rpc_cas *cas, struct rpc_cas *fresh, uint64_t grace_ms)
{
    struct rpc_ca *old = cas->first;
    uint64_t until_ms = clock_mono_ms(clock_system()) + grace_ms;
    cas_add(cas, fresh);
    for (struct rpc_ca *ca = old; ca != NULL; ca = ca->next) {
        __atomic_store_n(&ca->listed, cas_find(fresh, ca) != NULL, __ATOMIC_RELAXED);
    }
    for (struct rpc_ca *ca = old; ca != NULL; ca = ca->next) {
        if (cas_listed_as(cas, ca->caller, ca->certificate) != NULL) {
            __atomic_store_n(&ca->trusted_until_ms, 0, __ATOMIC_RELAXED);
        } else if (ca->trusted_until_ms == 0) {
            __atomic_store_n(&ca->trusted_until_ms, until_ms, __ATOMIC_RELAXED);
        }
    }
}

/* --- verifying --- */

/* The first of our CAs in a verified chain, from the leaf upwards, says who the peer is. NULL: there is none. */
static const struct rpc_ca *cas_nearest(const struct rpc_cas *cas, const STACK_OF(X509) * chain)
{
    const struct rpc_ca *ca = NULL;
    for (size_t i = 0; ca == NULL && i < sk_X509_num(chain); i++) {
        for (enum rpc_caller c = RPC_CALLER_NODE; ca == NULL && c < RPC_CALLER_CAS; c++) {
            ca = cas_listed_as(cas, c, sk_X509_value(chain, i));
        }
    }
    return ca;
}

static int verify_by(const struct rpc_cas *cas, const struct rpc_ca *anchor, struct rpc_shown shown,
                     const struct rpc_ca **out)
{
    int verdict = X509_V_ERR_OUT_OF_MEM;
    X509_STORE_CTX *ctx = X509_STORE_CTX_new();
    if (ctx != NULL && X509_STORE_CTX_init(ctx, anchor->store, shown.leaf, shown.chain) == 1 &&
        X509_STORE_CTX_set_default(ctx, shown.by_server ? "ssl_server" : "ssl_client") == 1) {
        *out = X509_verify_cert(ctx) == 1 ? cas_nearest(cas, X509_STORE_CTX_get0_chain(ctx)) : NULL;
        verdict = X509_STORE_CTX_get_error(ctx);
        if (*out != NULL) {
            verdict = X509_V_OK;
        } else if (verdict == X509_V_OK) {
            verdict = X509_V_ERR_APPLICATION_VERIFICATION;
        }
    }
    X509_STORE_CTX_free(ctx);
    ERR_clear_error();
    return verdict;
}

static bool is_of_another_ca(int verdict)
{
    return verdict == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY || verdict == X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN;
}

/* Each CA is tried by itself. In one store BoringSSL would try only one of those that have the same name, as the old
 * and the new CA of a rotation often do. */
int rpc_cas_verify(const struct rpc_cas *cas, struct rpc_shown shown, const struct rpc_ca **out)
{
    int verdict = X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY;
    for (const struct rpc_ca *anchor = cas_first(cas); anchor != NULL; anchor = anchor->next) {
        const struct rpc_ca *ca = NULL;
        if (!ca_listed(anchor)) {
            continue;
        }
        int found = verify_by(cas, anchor, shown, &ca);
        if (found == X509_V_OK) {
            *out = ca;
            return X509_V_OK;
        }
        if (is_of_another_ca(verdict)) {
            verdict = found;
        }
    }
    return verdict;
}
