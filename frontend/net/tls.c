#include "frontend/net/tls.h"

#include "frontend/net/tls_internal.h"
#include "proto/base/assert.h"
#include "proto/base/log.h"
#include "proto/base/scope.h"
#include "proto/tls/tls_pem.h"

/* --- life --- */

bool tls_context_usable(const struct tls_context *ctx)
{
    return __atomic_load_n(&ctx->usable, __ATOMIC_RELAXED);
}

static void name_lower(const char *name, char out[TLS_NAME_BYTES])
{
    size_t n = 0;
    for (; n < TLS_NAME_BYTES - 1 && name[n] != '\0'; n++) {
        out[n] = (char)ascii_lower((uint8_t)name[n]);
    }
    out[n] = '\0';
}

/* --- changes --- */

static void change_begin(struct tls_context *ctx)
{
    int rc = pthread_rwlock_wrlock(&ctx->lock);
    ASSERT(rc == 0);
}

static void change_end(struct tls_context *ctx)
{
    if (ctx->files.n_added + ctx->issued.n_added > 0) {
        __atomic_store_n(&ctx->usable, true, __ATOMIC_RELAXED);
    }
    (void)pthread_rwlock_unlock(&ctx->lock);
}

struct loading {
    const struct tls_config *cfg;
    struct tls_cert_store cert_store;
    SSL_CTX *authorities; /* read when the first file needs them */
};

static void loading_fini(struct loading *l)
{
    tls_cert_store_fini(&l->cert_store);
    SSL_CTX_free(l->authorities);
}

/* Without authorities no chain verifies. */
static bool chain_verifies(struct loading *l, const struct tls_identity *id)
{
    if (l->authorities == NULL) {
        l->authorities = SSL_CTX_new(TLS_method());
        if (l->authorities != NULL && l->cfg->authorities != NULL) {
            (void)!tls_pem_trust(l->authorities, l->cfg->authorities);
        }
    }
    return l->authorities != NULL && tls_identity_verifies(id, SSL_CTX_get_cert_store(l->authorities));
}

static enum err file_store(struct loading *l, const struct tls_certificate *file, struct tls_identity *id)
{
    const struct tls_facts *facts = tls_identity_facts(id);
    bool has_foreign_name = false;
    for (size_t i = 0; file->folder != NULL && i < facts->n_names; i++) {
        has_foreign_name = has_foreign_name || !tls_folder_has(file->folder, facts->names[i]);
    }
    const struct tls_origin origin = {
        .source = file->chain_pem, .folder = file->folder, .verified = has_foreign_name && chain_verifies(l, id)};
    return tls_cert_store_add(&l->cert_store, &origin, id);
}

static enum err file_add(struct loading *l, const struct tls_certificate *file, struct buf *why)
{
    struct tls_identity *id;
    TRY(tls_identity_load(file->chain_pem, file->key_pem, &id, why));
    enum err e = file_store(l, file, id);
    tls_identity_unref(id);
    return e;
}

/* One broken certificate, perhaps a customer's, must not affect the others. */
static enum err file_add_or_keep(struct loading *l, const struct tls_certificate *file,
                                 const struct tls_cert_store *old, struct buf *why)
{
    enum err e = file_add(l, file, why);
    if (e == OK || e == ERR_NOMEM) {
        return e;
    }
    struct tls_identity *before = tls_cert_store_from(old, file->chain_pem);
    if (before == NULL) {
        (void)!buf_append_str(why, " (left out)\n"); /* the text is an extra */
        return OK;
    }
    (void)!buf_append_str(why, " (the old one stays in use)\n");
    return file_store(l, file, before);
}

static void warn_of_shared_name(const char *name, const char *served, const char *other)
{
    log_warn("tls.name_shared", "two certificate files are valid for the same host name", LOG_STR("name", name),
             LOG_STR("served", served), LOG_STR("other", other));
}

enum err tls_context_load(struct tls_context *ctx, const struct tls_config *cfg, struct buf *why)
{
    SCOPED(loading_fini) struct loading l = {.cfg = cfg};
    const struct tls_identity *default_file = NULL;
    if (cfg->first_is_default) {
        TRY(file_add(&l, &cfg->certificates[0], why));
        default_file = tls_cert_store_any(&l.cert_store);
    }
    for (size_t i = l.cert_store.n_added; i < cfg->n_certificates; i++) {
        TRY(file_add_or_keep(&l, &cfg->certificates[i], &ctx->files, why)); /* only this thread changes files */
    }
    tls_cert_store_each_shared(&l.cert_store, clock_wall_s(clock_system()), warn_of_shared_name);
    change_begin(ctx);
    struct tls_cert_store old = ctx->files;
    ctx->files = l.cert_store;
    l.cert_store = old;
    ctx->default_file = default_file;
    name_lower(cfg->hostname, ctx->hostname);
    change_end(ctx);
    return OK;
}

static enum err issued_replace(struct tls_cert_store *cert_store, const char *source, struct tls_identity *const *list,
                               size_t n)
{
    tls_cert_store_remove(cert_store, source);
    for (size_t i = 0; i < n; i++) {
        TRY(tls_cert_store_add(cert_store, &(struct tls_origin){.source = source}, list[i]));
    }
    return OK;
}

enum err tls_context_put(struct tls_context *ctx, const char *source, struct tls_identity *const *list, size_t n)
{
    change_begin(ctx);
    enum err e = issued_replace(&ctx->issued, source, list, n);
    change_end(ctx);
    return e;
}

/* --- which certificate a client gets --- */

/* Either may be NULL. */
static const struct tls_identity *file_or_issued(const struct tls_identity *file, const struct tls_identity *issued,
                                                 int64_t now_s)
{
    if (file == NULL || (!tls_identity_trusted(file, now_s) && tls_identity_valid(issued, now_s))) {
        return issued;
    }
    return file;
}

/* A file that only claims the name yields to an issued certificate. NULL: there is no other. */
static const struct tls_identity *file_by_name(const struct tls_context *ctx, const char *name, int64_t now_s)
{
    struct tls_match file = tls_cert_store_find(&ctx->files, name, now_s);
    if (file.unproven && tls_identity_valid(tls_cert_store_find(&ctx->issued, name, now_s).id, now_s)) {
        return NULL;
    }
    return file.id;
}

static const struct tls_identity *choose_by_name(const struct tls_context *ctx, const char *name, int64_t now_s)
{
    return file_or_issued(file_by_name(ctx, name, now_s), tls_cert_store_find(&ctx->issued, name, now_s).id, now_s);
}

/* As a last resort any certificate is better than none: servers that send us mail seldom check its name. */
static const struct tls_identity *choose_default(const struct tls_context *ctx, int64_t now_s)
{
    const struct tls_identity *file = ctx->default_file;
    const struct tls_identity *hosts = file_by_name(ctx, ctx->hostname, now_s);
    if (file == NULL || (!tls_identity_valid(file, now_s) && tls_identity_valid(hosts, now_s)) ||
        (!tls_identity_trusted(file, now_s) && tls_identity_trusted(hosts, now_s))) {
        file = hosts;
    }
    const struct tls_identity *id =
        file_or_issued(file, tls_cert_store_find(&ctx->issued, ctx->hostname, now_s).id, now_s);
    if (id != NULL) {
        return id;
    }
    return file_or_issued(tls_cert_store_any(&ctx->files), tls_cert_store_any(&ctx->issued), now_s);
}

/* Returns the time by which certificates are checked. */
static int64_t check_begin(struct tls_context *ctx)
{
    int rc = pthread_rwlock_rdlock(&ctx->lock);
    ASSERT(rc == 0);
    return clock_wall_s(clock_system());
}

static const struct tls_identity *choose(const struct tls_context *ctx, const char *server_name, int64_t now_s)
{
    char name[TLS_NAME_BYTES];
    const struct tls_identity *id = NULL;
    if (server_name != NULL) {
        name_lower(server_name, name);
        id = choose_by_name(ctx, name, now_s);
    }
    return id != NULL ? id : choose_default(ctx, now_s);
}

bool tls_context_serve(struct tls_context *ctx, const char *server_name, SSL *ssl)
{
    const struct tls_identity *id = choose(ctx, server_name, check_begin(ctx));
    bool served = id != NULL && tls_identity_use(id, ssl);
    (void)pthread_rwlock_unlock(&ctx->lock);
    return served;
}

bool tls_context_serve_rsa(struct tls_context *ctx, const char *server_name, SSL *ssl)
{
    const struct tls_identity *id = choose(ctx, server_name, check_begin(ctx));
    if (id == NULL || !tls_identity_is_rsa(id)) {
        id = ctx->default_file;
    }
    if (id == NULL || !tls_identity_is_rsa(id)) {
        id = tls_legacy_rsa(ctx);
    }
    bool served = id != NULL && tls_identity_use(id, ssl);
    (void)pthread_rwlock_unlock(&ctx->lock);
    return served;
}

struct survey {
    const struct tls_context *ctx;
    int64_t now_s;
    const struct tls_identity *by_default;
    tls_context_visit visit;
    void *user;
};

static void survey_one(void *user, const struct tls_identity *id)
{
    const struct survey *s = user;
    const struct tls_facts *facts = tls_identity_facts(id);
    for (size_t i = 0; i < facts->n_names; i++) {
        if (choose_by_name(s->ctx, facts->names[i], s->now_s) == id) {
            s->visit(s->user, facts->names[i], facts);
            return;
        }
    }
    if (id == s->by_default) {
        s->visit(s->user, "default", facts);
    }
}

void tls_context_each(struct tls_context *ctx, tls_context_visit visit, void *user)
{
    struct survey s = {.ctx = ctx, .now_s = check_begin(ctx), .visit = visit, .user = user};
    s.by_default = choose_default(ctx, s.now_s);
    tls_cert_store_each(&ctx->files, survey_one, &s);
    tls_cert_store_each(&ctx->issued, survey_one, &s);
    (void)pthread_rwlock_unlock(&ctx->lock);
}
