#include "frontend/proxy/proxy_session.h"

#include "frontend/net/client_files.h"
#include "frontend/net/loop.h"
#include "frontend/source/source.h"
#include "proto/base/explain.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/outage.h"
#include "proto/base/scope.h"

/* The source logs out idle clients. This is for a source that has vanished, and is longer than any usual autologout. */
#define IDLE_MS (60 * 60 * 1000)
#define ARENA_BYTES (1024 * 1024)

METRIC_GAUGE(
    metric_sessions, "pillarbox_remote_sessions",
    "Number of open sessions that are proxied to a source, the old server from which an account is migrating.");
METRIC_COUNTER(metric_logins, "pillarbox_remote_logins_total",
               "Number of logins that were proxied to a source, the old server from which an account is migrating.");
METRIC_COUNTER(
    metric_failures, "pillarbox_remote_login_failures_total",
    "Number of valid logins that could not be proxied to the old server from which the account is migrating.");
METRIC_COUNTER(metric_expired, "pillarbox_remote_leases_expired_total",
               "Number of sessions proxied to an account's old server that ended because storage did not respond.");

struct proxy {
    struct conn_splice splice; /* first */
    struct conn *conn;
    struct proxy_lease *lease;
    struct buf answer;
    uint64_t began_ms;
    char user[];
};

enum err proxies_open(struct backend *b, struct sources *sources, struct proxies **out)
{
    struct proxies *p = mem_zalloc(sizeof(*p));
    TRY_ALLOC(p);
    *p = (struct proxies){.backend = b, .sources = sources};
    enum err e = proxy_leases_open(b, &p->leases);
    if (e != OK) {
        mem_free(p);
        return e;
    }
    metric_register(&metric_sessions);
    metric_register(&metric_logins);
    metric_register(&metric_failures);
    metric_register(&metric_expired);
    *out = p;
    return OK;
}

void proxies_close(struct proxies *p)
{
    if (p != NULL) {
        proxy_leases_close(p->leases);
        mem_free(p);
    }
}

void proxy_drop(struct proxy **io_proxy)
{
    struct proxy *proxy = *io_proxy;
    if (proxy == NULL) {
        return;
    }
    dial_free(proxy->splice.dial);
    client_files_release();
    proxy_lease_release(proxy->lease);
    buf_fini(&proxy->answer);
    mem_free(proxy);
    *io_proxy = NULL;
}

/* --- the login --- */

static const struct source_protocol *source_protocol_of(enum login_protocol protocol)
{
    if (protocol == LOGIN_POP3) {
        return &source_pop3;
    }
    if (protocol == LOGIN_MANAGESIEVE) {
        return &source_managesieve;
    }
    return &source_imap;
}

/* The lease comes last. A login changes no mail, so a slow one need not delay a switch. */
static enum err proxy_connect(struct proxies *p, const struct proxy_wish *wish, struct proxy *proxy, struct buf *why)
{
    const Pb__Source *source;
    SCOPED_ARENA(arena, ARENA_BYTES);
    struct source_login login = {.protocol = source_protocol_of(wish->request->protocol),
                                 .client = conn_peer_addr(wish->conn)};
    enum err e = source_find(p->backend, wish->source, &arena, &source);
    if (e != OK) {
        return EXPLAIN(why, e, "the settings of the source (the account's old server) cannot be read");
    }
    TRY(source_user(p->backend, wish->account->name, &arena, &login.user));
    if (source->user[0] == '\0' && wish->account->by_password) {
        login.password = wish->request->password;
    }
    TRY(source_log_in(p->sources, source, &login, &proxy->splice.dial, &proxy->answer, why));
    return proxy_lease_take(p->leases, wish->account, wish->conn, &proxy->lease);
}

enum err proxy_session_open(struct proxies *p, const struct proxy_wish *wish, struct proxy **out)
{
    SCOPED_BUF(why, SOURCE_WHY_BYTES);
    size_t user_bytes = strlen(wish->account->name) + 1;
    if (!client_files_take(CLIENT_FILE_CONNECTION)) {
        outage_note(OUTAGE_FILES);
        return ERR_OVERLOAD;
    }
    struct proxy *proxy = mem_zalloc(sizeof(*proxy) + user_bytes);
    if (proxy == NULL) {
        client_files_release();
        return ERR_OVERLOAD;
    }
    proxy->conn = wish->conn;
    memcpy(proxy->user, wish->account->name, user_bytes);
    buf_init(&proxy->answer, SOURCE_ANSWER_BYTES_MAX);
    enum err e = proxy_connect(p, wish, proxy, &why);
    if (e == OK) {
        *out = proxy;
        return OK;
    }
    proxy_drop(&proxy);
    if (e == ERR_STALE || e == ERR_LOCKED) {
        return e;
    }
    metric_inc(&metric_failures);
    log_warn("remote.login_failed",
             "the login was valid, but cannot be proxied to the source (the account's old server)",
             LOG_STR("user", wish->account->name), LOG_STR("source", wish->source),
             LOG_STR("protocol", conn_proto(wish->conn)->name), LOG_STR("ip", conn_peer_ip(wish->conn)),
             LOG_SLICE("why", buf_slice(&why)), LOG_ERR(e));
    return ERR_UNAVAILABLE;
}

struct slice proxy_answer(const struct proxy *proxy)
{
    return buf_slice(&proxy->answer);
}

/* --- the session --- */

static struct splice_permit proxy_permit(struct conn_splice *splice)
{
    return proxy_lease_permit(((const struct proxy *)(const void *)splice)->lease);
}

static void proxy_ended(struct conn_splice *splice, enum splice_end why)
{
    static const char *const reasons[] = {[SPLICE_CLIENT] = "client",
                                          [SPLICE_SERVER] = "source",
                                          [SPLICE_IDLE] = "timeout",
                                          [SPLICE_DRAINED] = "ended",
                                          [SPLICE_EXPIRED] = "lease"};
    struct proxy *proxy = (struct proxy *)(void *)splice;
    struct conn *c = proxy->conn;
    metric_add(&metric_sessions, -1);
    metric_add(&metric_expired, why == SPLICE_EXPIRED);
    log_info("remote.end", "a session that was proxied to the account's old server has ended",
             LOG_STR("user", proxy->user), LOG_STR("protocol", conn_proto(c)->name), LOG_STR("ip", conn_peer_ip(c)),
             LOG_STR("reason", reasons[why]), LOG_U64("bytes_in", splice->bytes_in),
             LOG_U64("bytes_out", splice->bytes_out), LOG_U64("ms", loop_mono_ms(conn_loop(c)) - proxy->began_ms),
             LOG_U64("conn", conn_id(c)));
    proxy_drop(&proxy);
}

void proxy_start(struct proxy **io_proxy)
{
    struct proxy *proxy = *io_proxy;
    *io_proxy = NULL;
    buf_reset(&proxy->answer);
    buf_shrink(&proxy->answer);
    proxy->began_ms = loop_mono_ms(conn_loop(proxy->conn));
    proxy->splice.idle_ms = IDLE_MS;
    proxy->splice.permit = proxy_permit;
    proxy->splice.ended = proxy_ended;
    metric_add(&metric_sessions, 1);
    metric_inc(&metric_logins);
    conn_splice(proxy->conn, &proxy->splice);
}
