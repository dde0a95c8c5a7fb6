#include "frontend/http/http_client.h"

#include "frontend/net/dial.h"
#include "frontend/net/fiber.h"
#include "frontend/net/loop.h"
#include "proto/base/explain.h"
#include "proto/base/scope.h"

#define CONNECT_MS 5000
#define WATCH_MS 100
#define HEAD_BYTES_MAX 4096

struct fetch {
    struct loop_timer watch; /* first */
    const struct http_request *request;
    struct dial *dial;
    uint64_t deadline_ms;
    struct buf *why;
};

void http_request_address(struct http_request *r, struct ip ip)
{
    size_t n_family = 0;
    for (size_t i = 0; i < r->n_addresses; i++) {
        n_family += r->addresses[i].v6 == ip.v6;
    }
    if (n_family < HTTP_ADDRESSES_A_FAMILY) {
        r->addresses[r->n_addresses++] = ip;
    }
}

/* Only the loop's own thread can cancel a dial, so it looks for the stop itself. */
static void on_watch(struct loop *loop, struct loop_timer *timer)
{
    struct fetch *f = (struct fetch *)(void *)timer;
    if (loop_now_ms(loop) >= f->deadline_ms || __atomic_load_n(f->request->stopped, __ATOMIC_ACQUIRE)) {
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

static enum err connect_any(struct fetch *f)
{
    const struct http_request *r = f->request;
    enum err e = ERR_CLOSED;
    for (size_t i = 0; i < r->n_addresses && (e == ERR_CLOSED || e == ERR_TIMEOUT); i++) {
        struct sockaddr_storage to = ip_socket_address(&r->addresses[i], r->port);
        dial_free(f->dial);
        f->dial = NULL;
        TRY(dial_new(&f->dial));
        e = dial_connect(f->dial, &to, NULL, CONNECT_MS);
    }
    return dialed(f, e);
}

static enum err shake_hands(const struct fetch *f)
{
    const struct tls_peer peer = {.check = TLS_CHECK_PKIX, .name = f->request->host};
    enum tls_verdict verdict = TLS_VERDICT_NO_HANDSHAKE;
    enum err e = dial_start_tls(f->dial, f->request->tls, &peer, f->request->timeout_ms, &verdict);
    if (verdict != TLS_VERDICT_GOOD && verdict != TLS_VERDICT_NO_HANDSHAKE) {
        return EXPLAIN(f->why, ERR_AUTH, "%s", tls_verdict_text(verdict));
    }
    return dialed(f, e);
}

static enum err send_request(const struct fetch *f)
{
    const struct http_request *r = f->request;
    SCOPED_BUF(head, HEAD_BYTES_MAX);
    TRY(buf_printf(&head, "%s %.*s HTTP/1.1\r\nHost: %.*s\r\nUser-Agent: Pillarbox\r\nConnection: close\r\n",
                   r->content.n > 0 ? "POST" : "GET", (int)r->path.n, (const char *)r->path.p, (int)r->host_field.n,
                   (const char *)r->host_field.p));
    if (r->content.n > 0) {
        TRY(buf_printf(&head, "Content-Type: %s\r\nContent-Length: %zu\r\n", r->content_type, r->content.n));
    }
    TRY(buf_append_str(&head, "\r\n"));
    TRY(dial_write(f->dial, buf_slice(&head)));
    TRY(dial_write(f->dial, r->content));
    return dial_flush(f->dial, r->timeout_ms);
}

static enum err read_response(const struct fetch *f, struct http_response *response)
{
    while (response->stage != HTTP_COMPLETE) {
        enum err e = dial_read(f->dial, f->request->timeout_ms);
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

static enum err fetch_run(struct fetch *f, struct http_response *response)
{
    TRY(connect_any(f));
    if (f->request->tls != NULL) {
        TRY(shake_hands(f));
    }
    TRY(dialed(f, send_request(f)));
    return read_response(f, response);
}

enum err http_fetch(const struct http_request *r, struct http_response *response, struct buf *why)
{
    struct loop *loop = fiber_loop();
    struct fetch f = {.request = r, .deadline_ms = loop_now_ms(loop) + r->timeout_ms, .why = why};
    if (r->n_addresses == 0) {
        return EXPLAIN(why, ERR_NOTFOUND, "%s has no address in DNS", r->host);
    }
    loop_timer_init(&f.watch, on_watch);
    loop_timer_arm(loop, &f.watch, WATCH_MS);
    enum err e = fetch_run(&f, response);
    loop_timer_cancel(loop, &f.watch);
    dial_free(f.dial);
    return e;
}
