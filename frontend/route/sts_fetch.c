#include "frontend/route/sts_fetch.h"

#include <inttypes.h>

#include "frontend/net/dial.h"
#include "frontend/net/fiber.h"
#include "frontend/net/loop.h"
#include "frontend/route/http_response.h"
#include "frontend/route/route_lookup.h"
#include "proto/base/explain.h"

#define FETCH_MS 20000
#define CONNECT_MS 5000
#define WATCH_MS 100
#define ADDRESSES_A_FAMILY 2

struct fetch {
    struct loop_timer watch; /* first */
    struct router *router;
    const char *host;
    struct dial *dial;
    uint64_t deadline_ms;
    struct buf *why;
};

/* Only the loop's own thread can cancel a dial, so it looks for router_stop itself. */
static void on_watch(struct loop *loop, struct loop_timer *timer)
{
    struct fetch *f = (struct fetch *)(void *)timer;
    if (loop_now_ms(loop) >= f->deadline_ms || __atomic_load_n(&f->router->stopped, __ATOMIC_ACQUIRE)) {
        dial_cancel(f->dial);
    }
    loop_timer_arm(loop, timer, WATCH_MS);
}

/* Passes on the result of a call of dial.h, with the reason of a failure. */
static enum err dialed(const struct fetch *f, enum err e)
{
    if (e == OK) {
        return OK;
    }
    if (e == ERR_SHUTDOWN) {
        return EXPLAIN(f->why, ERR_TIMEOUT, "the server took too long");
    }
    return EXPLAIN(f->why, e, "%s", dial_failure(f->dial));
}

static enum err connect_any(struct fetch *f, const struct route_server *server)
{
    enum err e = ERR_CLOSED;
    for (size_t i = 0; i < 2 * ADDRESSES_A_FAMILY && (e == ERR_CLOSED || e == ERR_TIMEOUT); i++) {
        const struct route_family *family = &server->families[i % 2];
        if (i / 2 < family->n) {
            struct sockaddr_storage to = ip_socket_address(&family->addresses[i / 2], f->router->cfg.sts_port);
            dial_free(f->dial);
            f->dial = NULL;
            TRY(dial_new(&f->dial));
            e = dial_connect(f->dial, &to, NULL, CONNECT_MS);
        }
    }
    return dialed(f, e);
}

static enum err shake_hands(const struct fetch *f)
{
    const struct tls_peer peer = {.check = TLS_CHECK_PKIX, .name = f->host};
    enum tls_verdict verdict = TLS_VERDICT_NO_HANDSHAKE;
    enum err e = dial_start_tls(f->dial, f->router->tls, &peer, FETCH_MS, &verdict);
    if (verdict != TLS_VERDICT_GOOD && verdict != TLS_VERDICT_NO_HANDSHAKE) {
        return EXPLAIN(f->why, ERR_AUTH, "%s", tls_verdict_text(verdict));
    }
    return dialed(f, e);
}

static enum err send_request(const struct fetch *f)
{
    TRY(dial_write(f->dial, slice_str("GET /.well-known/mta-sts.txt HTTP/1.1\r\nHost: ")));
    TRY(dial_write(f->dial, slice_str(f->host)));
    TRY(dial_write(f->dial, slice_str("\r\nUser-Agent: Pillarbox\r\nConnection: close\r\n\r\n")));
    return dial_flush(f->dial, FETCH_MS);
}

static enum err read_response(const struct fetch *f, struct http_response *response)
{
    while (response->stage != HTTP_COMPLETE) {
        enum err e = dial_read(f->dial, FETCH_MS);
        if (e == ERR_CLOSED && response->stage == HTTP_BODY_UNTIL_CLOSE) {
            return OK;
        }
        TRY(dialed(f, e));
        struct slice input = dial_peek(f->dial);
        size_t offered = input.n;
        e = http_response_feed(response, &input);
        if (e != OK) {
            return EXPLAIN(f->why, e, "the answer is too large, or not HTTP");
        }
        dial_consume(f->dial, offered - input.n);
    }
    return OK;
}

static enum err get_document(struct fetch *f, const struct route_server *server, struct buf *text)
{
    struct http_response response = {.body = text};
    TRY(connect_any(f, server));
    TRY(shake_hands(f));
    TRY(dialed(f, send_request(f)));
    TRY(read_response(f, &response));
    if (response.status != 200) {
        return EXPLAIN(f->why, ERR_PROTOCOL, "HTTP status %" PRIu64, response.status);
    }
    if (!response.plain_text) {
        return EXPLAIN(f->why, ERR_PROTOCOL, "the Content-Type is not text/plain");
    }
    return OK;
}

enum err sts_fetch(struct router *r, const char *domain, struct buf *text, struct buf *why)
{
    SCOPED_LOOKUP(l, r);
    struct route_server server = {.host = arena_printf(&l.scratch, "mta-sts.%s", domain)};
    if (server.host == NULL) {
        return ERR_NOMEM;
    }
    route_lookup_prefetch(&l, "", server.host, DNS_AAAA);
    (void)route_lookup_host(&l, &server);
    if (server.refusal.status != NULL) {
        return EXPLAIN(why, ERR_UNAVAILABLE, "%s: %s", server.host, server.refusal.text);
    }
    struct loop *loop = fiber_loop();
    struct fetch f = {.router = r, .host = server.host, .deadline_ms = loop_now_ms(loop) + FETCH_MS, .why = why};
    loop_timer_init(&f.watch, on_watch);
    loop_timer_arm(loop, &f.watch, WATCH_MS);
    enum err e = get_document(&f, &server, text);
    loop_timer_cancel(loop, &f.watch);
    dial_free(f.dial);
    return e;
}
