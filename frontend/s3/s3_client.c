#include "frontend/s3/s3_client.h"

#include <stdio.h>
#include <sys/stat.h>

#include "proto/base/b64.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/file.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "proto/tls/tls_pem.h"

#define FILE_BYTES_MAX (1024 * 1024)
#define AUTHORITIES_BYTES_MAX (32 * 1024) /* They must fit into one RPC request, and a node accepts 64 of them. */
#define SETTLE_MS 10000

void s3_session_unref(struct s3_session **io_session)
{
    struct s3_session *s = *io_session;
    *io_session = NULL;
    if (s != NULL && __atomic_sub_fetch(&s->refs, 1, __ATOMIC_ACQ_REL) == 0) {
        http_pool_free(s->pool);
        tls_client_free(s->tls);
        explicit_bzero(s, sizeof(*s));
        mem_free(s);
    }
}

static struct s3_session *s3_session_ref(struct s3_session *s)
{
    (void)__atomic_add_fetch(&s->refs, 1, __ATOMIC_RELAXED);
    return s;
}

static enum err session_set_host(struct s3_session *s, const struct s3_url *url, struct buf *why)
{
    char label[S3_NAME_BYTES + 1] = "";
    struct ip ip;
    s->virtual_host = strcmp(s->credentials.addressing_style, "virtual") == 0;
    if (s->virtual_host) {
        if (ip_parse(slice_str(url->host), &ip) == OK) {
            return EXPLAIN(why, ERR_INVAL,
                           "`addressing_style = virtual` needs a host name in the bucket URL, not an IP address");
        }
        (void)snprintf(label, sizeof(label), "%s.", url->bucket);
    }
    (void)snprintf(s->host, sizeof(s->host), "%s%s", label, url->host);
    (void)snprintf(s->authority, sizeof(s->authority), "%s%s", label, url->authority);
    return OK;
}

static enum err session_set_proxy(struct s3_session *s, const struct http_proxy *proxy)
{
    SCOPED(buf_wipe) struct buf login = {.limit_bytes = sizeof(proxy->authorization)};
    SCOPED(buf_wipe) struct buf value = {.limit_bytes = sizeof(proxy->authorization) - 1};
    if (slice_ieq_str(slice_str(s->credentials.use_proxy), "false")) {
        return OK;
    }
    s->proxy = *proxy;
    if (s->credentials.proxy_user[0] != '\0') {
        TRY(buf_printf(&login, "%s:%s", s->credentials.proxy_user, s->credentials.proxy_password));
        TRY(buf_append_str(&value, "Basic "));
        TRY(b64_encode(&value, buf_slice(&login)));
        memcpy(s->proxy.authorization, value.base, value.len);
    }
    return OK;
}

/* authorities: in PEM. If it is empty, they are read from ca_bundle, or are the system's. */
static enum err session_install(struct s3_client *c, struct s3_session *s, struct slice authorities, struct buf *why)
{
    const char *bundle = s->credentials.ca_bundle;
    TRY(session_set_host(s, &c->url, why));
    TRY(session_set_proxy(s, &c->proxy));
    if (c->url.tls && authorities.n > 0) {
        TRY(tls_client_new_trusting(authorities, &s->tls, why));
    } else if (c->url.tls) {
        TRY(tls_client_new(bundle[0] != '\0' ? bundle : TLS_SYSTEM_AUTHORITIES, &s->tls, why));
    }
    TRY(http_pool_new(&s->pool));
    s3_session_unref(&c->session);
    c->session = s3_session_ref(s);
    return OK;
}

/* After an error the client still has its old session. */
static enum err session_replace(struct s3_client *c, struct slice text, struct buf *why)
{
    SCOPED(s3_session_unref) struct s3_session *s = mem_zalloc(sizeof(*s));
    TRY_ALLOC(s);
    s->refs = 1;
    s->file_hash = c->file_hash;
    TRY(s3_credentials_parse(text, &s->credentials, why));
    return session_install(c, s, slice_str(""), why);
}

/* Contents are compared, since a file can change twice within the resolution of its timestamps. */
static enum err session_refresh(struct s3_client *c, struct buf *why)
{
    SCOPED(buf_wipe) struct buf text = {.limit_bytes = FILE_BYTES_MAX};
    const enum err e = file_read(c->credentials_file, &text, why);
    const uint64_t hash = text.len > 0 ? hash_table_key(text.base, text.len) : 0;
    if (e == ERR_NOMEM) {
        return e;
    }
    if (c->session != NULL && hash != c->file_hash) {
        c->settled_ms = clock_mono_ms(clock_system()) + SETTLE_MS;
    }
    c->file_hash = hash;
    TRY(e);
    if (c->session != NULL && c->session->file_hash == hash) {
        return OK;
    }
    TRY(buf_printf(why, "%s: ", c->credentials_file));
    return session_replace(c, buf_slice(&text), why);
}

static enum err client_begin(struct s3_client *c, const struct s3_config *cfg, struct buf *why)
{
    *c = (struct s3_client){.retry_ms = cfg->retry_ms};
    pthread_mutex_init(&c->mutex, NULL);
    pthread_mutex_init(&c->stoppables_mutex, NULL);
    list_init(&c->stoppables);
    buf_init(&c->anchors, AUTHORITIES_BYTES_MAX);
    TRY(s3_url_parse_proxy(slice_str(cfg->proxy_url), &c->proxy, why));
    return s3_url_parse(slice_str(cfg->url), &c->url, why);
}

enum err s3_client_init_signed(struct s3_client *c, const struct s3_address *address, struct buf *why)
{
    const struct s3_config cfg = {.url = address->url, .retry_ms = address->retry_ms, .proxy_url = address->proxy_url};
    TRY(client_begin(c, &cfg, why));
    SCOPED(s3_session_unref) struct s3_session *s = mem_zalloc(sizeof(*s));
    TRY_ALLOC(s);
    s->refs = 1;
    (void)snprintf(s->credentials.addressing_style, sizeof(s->credentials.addressing_style), "%s",
                   address->virtual_host ? "virtual" : "path");
    (void)snprintf(s->credentials.storage_class, sizeof(s->credentials.storage_class), "%s", address->storage_class);
    return session_install(c, s, address->authorities, why);
}

/* Renewed credentials start a session that has verified no server yet. The previous session's authorities apply then.
 */
static enum err anchors_get_locked(struct s3_client *c, const struct s3_session *s, struct buf *out)
{
    TRY(tls_client_anchors(s->tls, out));
    if (out->len == 0) {
        return buf_append_slice(out, buf_slice(&c->anchors));
    }
    buf_reset(&c->anchors);
    return buf_append_slice(&c->anchors, buf_slice(out));
}

/* A small bundle is passed on whole, because the endpoint's other addresses may need its other authorities. */
static enum err authorities_get(struct s3_client *c, const struct s3_session *s, struct buf *out, struct buf *why)
{
    if (file_read(s->credentials.ca_bundle, out, NULL) == OK) {
        return OK;
    }
    buf_reset(out);
    pthread_mutex_lock(&c->mutex);
    const enum err e = anchors_get_locked(c, s, out);
    pthread_mutex_unlock(&c->mutex);
    if (e == OK && out->len == 0) {
        return EXPLAIN(why, ERR_UNSUPPORTED, "it is not known yet which certificate of ca_bundle the endpoint needs");
    }
    return e;
}

enum err s3_client_address(struct s3_client *c, struct arena *arena, struct s3_address *out, struct buf *why)
{
    SCOPED(s3_session_unref) struct s3_session *s = s3_client_session(c);
    SCOPED_BUF(authorities, AUTHORITIES_BYTES_MAX);
    if (s->proxy.authorization[0] != '\0') {
        return EXPLAIN(why, ERR_UNSUPPORTED, "the proxy needs a password, which the nodes do not get");
    }
    if (c->url.tls && s->credentials.ca_bundle[0] != '\0') {
        TRY(authorities_get(c, s, &authorities, why));
    }
    const char *pem = arena_slice_str(arena, buf_slice(&authorities));
    const char *storage_class = arena_slice_str(arena, slice_str(s->credentials.storage_class));
    TRY_ALLOC(pem);
    TRY_ALLOC(storage_class);
    *out = (struct s3_address){.url = c->url_text,
                               .proxy_url = s->proxy.port != 0 ? c->proxy_text : "",
                               .virtual_host = s->virtual_host,
                               .authorities = slice_str(pem),
                               .storage_class = storage_class,
                               .retry_ms = c->retry_ms};
    return OK;
}

enum err s3_client_init(struct s3_client *c, const struct s3_config *cfg, struct buf *why)
{
    TRY(client_begin(c, cfg, why));
    c->url_text = mem_strdup(cfg->url);
    c->proxy_text = mem_strdup(cfg->proxy_url != NULL ? cfg->proxy_url : "");
    TRY_ALLOC(c->url_text);
    TRY_ALLOC(c->proxy_text);
    if (slice_str(cfg->credentials_file).n == 0) {
        return EXPLAIN(why, ERR_INVAL, "an S3 bucket needs a credentials file");
    }
    c->credentials_file = mem_strdup(cfg->credentials_file);
    TRY_ALLOC(c->credentials_file);
    SCOPED_BUF(reason, S3_REASON_BYTES_MAX);
    const enum err e = session_refresh(c, &reason);
    if (e == OK || e == ERR_NOMEM) {
        return e;
    }
    return explain_error(buf_append_slice(why, buf_slice(&reason)), ERR_INVAL);
}

void s3_client_fini(struct s3_client *c)
{
    s3_session_unref(&c->session);
    mem_free(c->credentials_file);
    mem_free(c->url_text);
    mem_free(c->proxy_text);
    buf_fini(&c->anchors);
    pthread_mutex_destroy(&c->mutex);
    pthread_mutex_destroy(&c->stoppables_mutex);
}

uint64_t s3_client_retry_ms(const struct s3_client *c)
{
    return c->signer.sign == NULL || __atomic_load_n(&c->has_answer, __ATOMIC_RELAXED) ? c->retry_ms : 0;
}

void s3_client_cancel(struct s3_client *c)
{
    pthread_mutex_lock(&c->stoppables_mutex);
    __atomic_store_n(&c->cancelled, true, __ATOMIC_RELEASE);
    LIST_FOREACH (it, &c->stoppables) {
        __atomic_store_n(LIST_ENTRY(it, struct s3_stoppable, node)->stopped, true, __ATOMIC_RELEASE);
    }
    pthread_mutex_unlock(&c->stoppables_mutex);
}

void s3_client_register(struct s3_client *c, struct s3_stoppable *call)
{
    pthread_mutex_lock(&c->stoppables_mutex);
    list_push_back(&c->stoppables, &call->node);
    if (__atomic_load_n(&c->cancelled, __ATOMIC_ACQUIRE)) {
        __atomic_store_n(call->stopped, true, __ATOMIC_RELEASE);
    }
    pthread_mutex_unlock(&c->stoppables_mutex);
}

void s3_client_unregister(struct s3_client *c, struct s3_stoppable *call)
{
    pthread_mutex_lock(&c->stoppables_mutex);
    list_remove(&call->node);
    pthread_mutex_unlock(&c->stoppables_mutex);
}

struct s3_session *s3_client_session(struct s3_client *c)
{
    SCOPED_BUF(ignored, S3_REASON_BYTES_MAX);
    struct stat st;
    pthread_mutex_lock(&c->mutex);
    /* A pipe can be read only once. */
    if (c->credentials_file != NULL && (stat(c->credentials_file, &st) != 0 || S_ISREG(st.st_mode))) {
        (void)session_refresh(c, &ignored);
    }
    struct s3_session *s = s3_session_ref(c->session);
    pthread_mutex_unlock(&c->mutex);
    return s;
}

bool s3_client_file_unsettled(struct s3_client *c)
{
    pthread_mutex_lock(&c->mutex);
    const bool unsettled = clock_mono_ms(clock_system()) < c->settled_ms;
    pthread_mutex_unlock(&c->mutex);
    return unsettled;
}
