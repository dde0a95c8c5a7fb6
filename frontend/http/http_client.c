#include "frontend/http/http_client.h"

#include <inttypes.h>
#include <netdb.h>
#include <netinet/in.h>

#include "frontend/net/dial_traffic.h"
#include "frontend/net/fiber.h"
#include "frontend/net/loop.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define CONNECT_MS 5000
#define WATCH_MS 100
#define HEAD_BYTES_MAX 4096 /* without the path and further fields */
#define FLUSH_BYTES (64 * 1024)

struct fetch {
    struct loop_timer watch; /* first */
    const struct http_client_request *request;
    struct http_response *response;
    struct dial *dial;
    size_t n_addresses_tried;
    uint64_t deadline_ms;
    bool cut_off;             /* the server takes no more of the request */
    uint64_t unwritten_bytes; /* of the source */
    struct buf *why;

    bool keeping; /* the connection is to stay open, and traffic moves the deadline */
    uint64_t traffic_bytes;
    uint64_t traffic_due_ms; /* when to look at the traffic again */
};

void http_request_address(struct http_client_request *r, struct ip ip)
{
    size_t n_family = 0;
    for (size_t i = 0; i < r->n_addresses; i++) {
        n_family += r->addresses[i].v6 == ip.v6;
    }
    if (n_family < HTTP_ADDRESSES_A_FAMILY) {
        r->addresses[r->n_addresses++] = ip;
    }
}

static const char *next_hop_host(const struct http_client_request *r)
{
    return r->proxy != NULL ? r->proxy->host : r->host;
}

size_t http_request_lookup(const struct http_client_request *r, struct ip out[HTTP_RESOLVED_MAX])
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *found;
    size_t n = 0;
    if (getaddrinfo(next_hop_host(r), NULL, &hints, &found) != 0) {
        return 0; /* http_fetch says that there is no address */
    }
    for (const struct addrinfo *a = found; a != NULL && n < HTTP_RESOLVED_MAX; a = a->ai_next) {
        const struct sockaddr_in *v4 = (const void *)a->ai_addr;
        const struct sockaddr_in6 *v6 = (const void *)a->ai_addr;
        if (a->ai_family == AF_INET) {
            out[n++] = ip_make(slice_make(&v4->sin_addr, sizeof(v4->sin_addr)));
        } else if (a->ai_family == AF_INET6) {
            out[n++] = ip_make(slice_make(&v6->sin6_addr, sizeof(v6->sin6_addr)));
        }
    }
    freeaddrinfo(found);
    return n;
}

void http_request_resolve(struct http_client_request *r)
{
    struct ip found[HTTP_RESOLVED_MAX];
    const size_t n = http_request_lookup(r, found);
    for (size_t i = 0; i < n; i++) {
        http_request_address(r, found[i]);
    }
}

/* Only the loop's own thread can cancel a dial, so it looks for the stop itself. */
static void on_watch(struct loop *loop, struct loop_timer *timer)
{
    struct fetch *f = (struct fetch *)(void *)timer;
    if (loop_mono_ms(loop) >= f->deadline_ms || __atomic_load_n(f->request->stopped, __ATOMIC_ACQUIRE)) {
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
    if (e == ERR_SHUTDOWN || e == ERR_TIMEOUT) {
        return EXPLAIN(f->why, ERR_TIMEOUT, "the server took too long");
    }
    return EXPLAIN(f->why, e, "%s", dial_failure(f->dial));
}

static enum err connect_any(struct fetch *f)
{
    const struct http_client_request *r = f->request;
    if (r->n_addresses == 0) {
        return EXPLAIN(f->why, ERR_NOTFOUND, "%s has no address in DNS", next_hop_host(r));
    }
    enum err e = ERR_CLOSED;
    for (size_t i = 0; i < r->n_addresses && (e == ERR_CLOSED || e == ERR_TIMEOUT); i++) {
        struct sockaddr_storage to = ip_socket_address(&r->addresses[i], r->proxy != NULL ? r->proxy->port : r->port);
        f->n_addresses_tried++;
        dial_free(f->dial);
        f->dial = NULL;
        TRY(dial_new(&f->dial));
        if (f->keeping) {
            dial_cancel_on(f->dial, r->stopped);
        }
        e = dial_connect(f->dial, &to, NULL, CONNECT_MS);
    }
    return dialed(f, e);
}

static enum err tls_handshake(const struct fetch *f)
{
    const struct tls_peer peer = {.check = TLS_CHECK_PKIX, .name = f->request->host};
    enum tls_verdict verdict = TLS_VERDICT_NO_HANDSHAKE;
    enum err e = dial_start_tls(f->dial, f->request->tls, &peer, f->request->timeout_ms, &verdict);
    if (verdict != TLS_VERDICT_GOOD && verdict != TLS_VERDICT_NO_HANDSHAKE) {
        return EXPLAIN(f->why, ERR_AUTH, "%s", tls_verdict_text(verdict));
    }
    return dialed(f, e);
}

/* --- the response --- */

static uint64_t fetch_mono_ms(void)
{
    const struct loop *loop = fiber_loop();
    return loop != NULL ? loop_mono_ms(loop) : clock_mono_ms(clock_system());
}

static uint64_t left_ms(struct fetch *f)
{
    const uint64_t mono_ms = fetch_mono_ms();
    if (f->keeping && !f->request->fixed_timeout && mono_ms >= f->traffic_due_ms) {
        const uint64_t bytes = dial_traffic_bytes(f->dial);
        if (bytes != f->traffic_bytes) {
            f->deadline_ms = mono_ms + f->request->timeout_ms;
        }
        f->traffic_bytes = bytes;
        f->traffic_due_ms = u64_min(mono_ms + WATCH_MS, f->deadline_ms);
    }
    return u64_minus(f->deadline_ms, mono_ms);
}

/* On a slow link the kernel may still be sending the request, which wakes nobody. */
static enum err await_input(struct fetch *f)
{
    if (!f->keeping) {
        return dial_read(f->dial, left_ms(f));
    }
    enum err e;
    do {
        e = dial_read(f->dial, WATCH_MS);
    } while (e == ERR_TIMEOUT && left_ms(f) > 0);
    return e;
}

static enum err take_input(const struct fetch *f)
{
    struct slice input = dial_peek(f->dial);
    size_t offered = input.n;
    enum err e = http_response_feed(f->response, &input);
    if (e != OK) {
        return EXPLAIN(f->why, e, "the server's answer is too large, or not HTTP");
    }
    dial_consume(f->dial, offered - input.n);
    return OK;
}

static enum err read_response(struct fetch *f)
{
    while (f->response->stage != HTTP_COMPLETE) {
        enum err e = await_input(f);
        if (e == ERR_CLOSED && f->response->stage == HTTP_BODY_UNTIL_CLOSE) {
            return OK;
        }
        TRY(dialed(f, e));
        TRY(take_input(f));
    }
    return OK;
}

/* --- the request --- */

enum err http_field_add(struct buf *fields, const char *name, struct slice value)
{
    uint8_t *scratch;
    TRY(buf_reserve(fields, strlen(name) + value.n + strlen(": \r\n"), &scratch));
    TRY(buf_append_str(fields, name));
    TRY(buf_append_str(fields, ": "));
    for (size_t i = 0; i < value.n; i++) {
        TRY(buf_append_u8(fields, value.p[i] < ' ' || value.p[i] == 0x7f ? ' ' : value.p[i]));
    }
    return buf_append_str(fields, "\r\n");
}

static enum err write_proxy_authorization(const struct http_proxy *proxy, struct buf *head)
{
    if (proxy->authorization[0] == '\0') {
        return OK;
    }
    return http_field_add(head, "Proxy-Authorization", slice_str(proxy->authorization));
}

static enum err write_head(const struct fetch *f)
{
    const struct http_client_request *r = f->request;
    const bool has_content = r->source != NULL || r->content.n > 0;
    const char *method = r->method;
    if (method == NULL) {
        method = has_content ? "POST" : "GET";
    }
    SCOPED_BUF(head, HEAD_BYTES_MAX + r->path.n);
    const bool forwarded = r->proxy != NULL && r->tls == NULL;
    TRY(buf_printf(&head, "%s ", method));
    if (forwarded) { /* absolute-form (RFC 9112, 3.2.2) */
        TRY(buf_printf(&head, "http://%.*s", (int)r->host_field.n, (const char *)r->host_field.p));
    }
    TRY(buf_printf(&head, "%.*s HTTP/1.1\r\nHost: %.*s\r\nUser-Agent: Pillarbox\r\n", (int)r->path.n,
                   (const char *)r->path.p, (int)r->host_field.n, (const char *)r->host_field.p));
    if (forwarded) {
        TRY(write_proxy_authorization(r->proxy, &head));
    }
    if (!f->keeping) {
        TRY(buf_append_str(&head, "Connection: close\r\n"));
    }
    if (has_content && r->content_type != NULL) {
        TRY(buf_printf(&head, "Content-Type: %s\r\n", r->content_type));
    }
    if (has_content) {
        TRY(buf_printf(&head, "Content-Length: %" PRIu64 "\r\n", r->source != NULL ? r->source->bytes : r->content.n));
    }
    TRY(dial_write(f->dial, buf_slice(&head)));
    TRY(dial_write(f->dial, r->fields));
    return dial_write(f->dial, slice_str("\r\n"));
}

/* A server may answer before it has the whole request, and then close the connection or just stop reading (RFC 9112,
 * 9.5). Either cuts the request off, and the response says the rest. */
static enum err flush_listening(struct fetch *f)
{
    for (;;) {
        enum err e = dial_flush(f->dial, u64_min(left_ms(f), WATCH_MS));
        if (e != OK && e != ERR_TIMEOUT && e != ERR_CLOSED) {
            return dialed(f, e);
        }
        if (dial_read(f->dial, 0) == OK) {
            TRY(take_input(f));
        }
        f->cut_off = e == ERR_CLOSED || f->response->status >= 200;
        if (f->cut_off) {
            return OK;
        }
        if (left_ms(f) == 0) {
            return dialed(f, ERR_TIMEOUT);
        }
        if (e == OK) {
            return OK;
        }
    }
}

/* Small pieces wait for each other, so that a small request is one packet. */
static enum err write_source(struct fetch *f, const struct http_source *source)
{
    size_t waiting_bytes = 0;
    for (uint64_t offset = 0; offset < source->bytes && !f->cut_off;) {
        struct slice piece;
        TRY(source->read(source->user, offset, &piece));
        if (piece.n == 0 || piece.n > source->bytes - offset) {
            return EXPLAIN(f->why, ERR_HERE(ERR_CORRUPT),
                           "the length of the request's body differs from the announced length");
        }
        TRY(dial_write(f->dial, piece));
        offset += piece.n;
        f->unwritten_bytes = source->bytes - offset;
        waiting_bytes += piece.n;
        if (waiting_bytes >= FLUSH_BYTES) {
            TRY(flush_listening(f));
            waiting_bytes = 0;
        }
    }
    return OK;
}

static enum err exchange(struct fetch *f)
{
    TRY(write_head(f));
    TRY(dial_write(f->dial, f->request->content));
    if (f->request->source != NULL) {
        TRY(write_source(f, f->request->source));
    }
    if (!f->cut_off) {
        TRY(flush_listening(f));
    }
    return read_response(f);
}

enum err http_exchange(struct dial *dial, const struct http_client_request *r, struct http_response *response,
                       struct buf *why)
{
    struct fetch f = {.request = r, .response = response, .dial = dial, .why = why};
    f.deadline_ms = fetch_mono_ms() + r->timeout_ms;
    return exchange(&f);
}

/* --- a tunnel through a proxy (RFC 9110, 9.3.6) --- */

static enum err tunnel_request(const struct fetch *f)
{
    const struct http_client_request *r = f->request;
    SCOPED(buf_wipe) struct buf head = {.limit_bytes = HEAD_BYTES_MAX};
    SCOPED_BUF(target, HEAD_BYTES_MAX);
    TRY(buf_printf(&target, strchr(r->host, ':') != NULL ? "[%s]:%u" : "%s:%u", r->host, r->port));
    TRY(buf_printf(&head, "CONNECT %.*s HTTP/1.1\r\n", (int)target.len, (const char *)buf_slice(&target).p));
    TRY(http_field_add(&head, "Host", buf_slice(&target)));
    TRY(write_proxy_authorization(r->proxy, &head));
    TRY(buf_append_str(&head, "User-Agent: Pillarbox\r\n\r\n"));
    TRY(dial_write(f->dial, buf_slice(&head)));
    return dialed(f, dial_flush(f->dial, r->timeout_ms));
}

/* Only the status is reported, because a proxy's error page may quote the credentials. */
static enum err tunnel_open(const struct fetch *f)
{
    struct http_response response = {.to_connect = true};
    struct fetch tunnel = {.request = f->request, .response = &response, .dial = f->dial, .why = f->why};
    tunnel.deadline_ms = fetch_mono_ms() + f->request->timeout_ms;
    TRY(tunnel_request(&tunnel));
    TRY(read_response(&tunnel));
    if (response.status / 100 == 2) {
        return OK;
    }
    TRY(buf_printf(f->why, "the proxy answered CONNECT with HTTP %" PRIu64, response.status));
    if (response.status == 401 || response.status == 403 || response.status == 407) {
        return ERR_PERM;
    }
    return ERR_UNAVAILABLE;
}

/* --- connecting --- */

static enum err fetch_connect(struct fetch *f)
{
    TRY(connect_any(f));
    if (f->request->tls != NULL && f->request->proxy != NULL) {
        TRY(tunnel_open(f));
    }
    if (f->request->tls != NULL) {
        TRY(tls_handshake(f));
    }
    return OK;
}

static enum err fetch_run(struct fetch *f)
{
    TRY(fetch_connect(f));
    return exchange(f);
}

enum err http_fetch(const struct http_client_request *r, struct http_response *response, struct buf *why)
{
    struct loop *loop = fiber_loop();
    struct fetch f = {
        .request = r, .response = response, .deadline_ms = loop_mono_ms(loop) + r->timeout_ms, .why = why};
    loop_timer_init(&f.watch, on_watch);
    loop_timer_arm(loop, &f.watch, WATCH_MS);
    enum err e = fetch_run(&f);
    loop_timer_cancel(loop, &f.watch);
    dial_free(f.dial);
    return e;
}

/* --- kept connections --- */

enum err http_connect(const struct http_client_request *r, struct dial **out, size_t *out_n_tried, struct buf *why)
{
    struct fetch f = {.request = r, .why = why, .keeping = true};
    const enum err e = fetch_connect(&f);
    *out_n_tried = f.n_addresses_tried;
    if (e != OK) {
        dial_free(f.dial);
        return e;
    }
    *out = f.dial;
    return OK;
}

static enum err fetch_run_keeping(struct fetch *f, bool *out_reusable)
{
    struct http_response *response = f->response;
    if (f->dial == NULL) {
        TRY(fetch_connect(f));
    } else {
        dial_cancel_on(f->dial, f->request->stopped);
    }
    f->deadline_ms = fetch_mono_ms() + f->request->timeout_ms;
    response->framing.strict = true; /* else the line after the last chunk would begin the next response */
    TRY(exchange(f));
    const bool sent = f->unwritten_bytes == 0 && !dial_sending(f->dial);
    if (!sent && response->status / 100 == 2) {
        return EXPLAIN(f->why, ERR_HERE(ERR_PROTOCOL),
                       "the server confirmed a request before it had read the whole request");
    }
    *out_reusable = sent && !response->closing && response->stage == HTTP_COMPLETE && dial_quiet(f->dial);
    return OK;
}

enum err http_fetch_keeping(struct dial **io_dial, const struct http_client_request *r, struct http_response *response,
                            struct buf *why)
{
    struct fetch f = {.request = r, .response = response, .dial = *io_dial, .why = why, .keeping = true};
    bool reusable = false;
    const enum err e = fetch_run_keeping(&f, &reusable);
    if (!reusable) {
        dial_free(f.dial);
        f.dial = NULL;
    }
    *io_dial = f.dial;
    return e;
}
