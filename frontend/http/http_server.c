#include "frontend/http/http_server.h"

#include <stdio.h>

#include "frontend/http/http_field.h"
#include "proto/base/calendar.h"
#include "proto/base/clock.h"
#include "proto/base/minmax.h"

#define DATE_FORMAT "%a, %d %b %Y %H:%M:%S GMT"

static size_t bodies_bytes; /* atomic */

static const struct http_server *server_of(const struct http_exchange *x)
{
    return (const struct http_server *)(const void *)conn_proto(x->conn); /* its first member */
}

static uint64_t ms_or_default(uint64_t ms, uint64_t default_ms)
{
    if (ms == 0) {
        return default_ms;
    }
    return ms;
}

/* --- answers --- */

const char *http_status_text(unsigned status)
{
    static const struct {
        unsigned status;
        const char *text;
    } known[] = {
        {200, "OK"},
        {201, "Created"},
        {202, "Accepted"},
        {204, "No Content"},
        {301, "Moved Permanently"},
        {302, "Found"},
        {303, "See Other"},
        {304, "Not Modified"},
        {308, "Permanent Redirect"},
        {400, "Bad Request"},
        {401, "Unauthorized"},
        {403, "Forbidden"},
        {404, "Not Found"},
        {405, "Method Not Allowed"},
        {408, "Request Timeout"},
        {409, "Conflict"},
        {410, "Gone"},
        {412, "Precondition Failed"},
        {413, "Content Too Large"},
        {414, "URI Too Long"},
        {415, "Unsupported Media Type"},
        {417, "Expectation Failed"},
        {422, "Unprocessable Content"},
        {429, "Too Many Requests"},
        {431, "Request Header Fields Too Large"},
        {500, "Internal Server Error"},
        {501, "Not Implemented"},
        {503, "Service Unavailable"},
        {505, "HTTP Version Not Supported"},
    };
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
        if (known[i].status == status) {
            return known[i].text;
        }
    }
    return "";
}

bool http_is_get(const struct http_exchange *x)
{
    return slice_eq_str(x->request.method, "GET") || slice_eq_str(x->request.method, "HEAD");
}

enum err http_answer_field(struct http_exchange *x, const char *name, const char *value)
{
    if (!http_token_valid(slice_str(name)) || !http_field_value_valid(slice_str(value))) {
        return ERR_INVAL;
    }
    return buf_printf(&x->answer_fields, "%s: %s\r\n", name, value);
}

static enum err answer_fields_complete(struct http_exchange *x, const char *type)
{
    char date[CALENDAR_TEXT_BYTES];
    const int64_t now_s = clock_wall_s(clock_system());
    if (type != NULL) {
        TRY(http_answer_field(x, "Content-Type", type));
    }
    if (http_field_find(buf_slice(&x->answer_fields), "Cache-Control").n == 0) {
        TRY(http_answer_field(x, "Cache-Control", "no-store"));
    }
    if (x->closing) {
        TRY(http_answer_field(x, "Connection", "close"));
    }
    TRY(http_answer_field(x, "X-Content-Type-Options", "nosniff"));
    return http_answer_field(x, "Date", calendar_format(now_s, DATE_FORMAT, date, sizeof(date)));
}

static enum err answer_write(struct http_exchange *x, struct slice body)
{
    TRY(conn_printf(x->conn, "HTTP/1.1 %u %s\r\n", x->status, http_status_text(x->status)));
    TRY(conn_write_slice(x->conn, buf_slice(&x->answer_fields)));
    if (x->status == 204 || x->status == 304) {
        return conn_write_str(x->conn, "\r\n");
    }
    TRY(conn_printf(x->conn, "Content-Length: %zu\r\n\r\n", body.n));
    if (slice_eq_str(x->request.method, "HEAD")) {
        return OK;
    }
    return conn_write_slice(x->conn, body);
}

/* The limit on stalls alone would let a client keep a large answer in memory by taking a byte now and then. */
static void answer_too_slow(struct loop *l, struct loop_timer *t)
{
    (void)l;
    conn_evict(LIST_ENTRY(t, struct http_exchange, answer_timer)->conn);
}

enum err http_respond(struct http_exchange *x, unsigned status, const char *type, struct slice body)
{
    const struct http_server *s = server_of(x);
    if (x->status != 0) {
        return ERR_INVAL;
    }
    x->closing = x->closing || x->request.stage != HTTP_REQUEST_COMPLETE || !x->request.keep_alive || s->idle_ms == 0 ||
                 conn_draining(x->conn);
    TRY(answer_fields_complete(x, type));
    x->status = status;
    loop_timer_arm(conn_loop(x->conn), &x->answer_timer, ms_or_default(s->body_ms, HTTP_SERVER_BODY_MS));
    const enum err e = answer_write(x, body);
    loop_timer_cancel(conn_loop(x->conn), &x->answer_timer);
    x->closing = x->closing || e != OK;
    return e;
}

enum err http_respond_text(struct http_exchange *x, unsigned status, const char *text)
{
    return http_respond(x, status, HTTP_TEXT_TYPE, slice_str(text));
}

/* The last answer of the connection. */
static enum err exchange_refuse(struct http_exchange *x, unsigned status, const char *why)
{
    char line[128];
    x->closing = true;
    buf_reset(&x->answer_fields);
    if (status == 503) {
        TRY(http_answer_field(x, "Retry-After", "1"));
    }
    if (server_of(x)->refuse != NULL) {
        return server_of(x)->refuse(x, status, why);
    }
    (void)snprintf(line, sizeof(line), "%s\n", why);
    return http_respond_text(x, status, line);
}

/* --- requests --- */

static void exchange_allow_ms(struct http_exchange *x, uint64_t ms)
{
    x->deadline_ms = loop_mono_ms(conn_loop(x->conn)) + ms;
}

static void exchange_init(struct http_exchange *x, struct conn *c)
{
    *x = (struct http_exchange){.conn = c};
    http_request_init(&x->request, server_of(x)->body_bytes_max);
    x->request.lenient = server_of(x)->probes;
    buf_init(&x->answer_fields, HTTP_HEAD_BYTES_MAX);
    loop_timer_init(&x->answer_timer, answer_too_slow);
}

static void exchange_fini(struct http_exchange *x)
{
    (void)__atomic_sub_fetch(&bodies_bytes, x->budget_bytes, __ATOMIC_RELAXED);
    http_request_fini(&x->request);
    buf_wipe(&x->answer_fields); /* it may have set a cookie */
}

static void exchange_begin(struct http_exchange *x)
{
    x->begun = true;
    exchange_allow_ms(x, ms_or_default(server_of(x)->head_ms, HTTP_SERVER_HEAD_MS));
}

/* Counts bytes as they come, so that announcing a body takes nothing from others. */
static bool body_fits_budget(struct http_exchange *x)
{
    const size_t n = x->request.body.len;
    if (n <= HTTP_HEAD_BYTES_MAX) {
        return true;
    }
    const size_t all = __atomic_add_fetch(&bodies_bytes, n - x->budget_bytes, __ATOMIC_RELAXED);
    x->budget_bytes = n;
    return all <= HTTP_SERVER_BODIES_BYTES_MAX;
}

static enum err body_invite(struct http_exchange *x)
{
    const struct http_server *s = server_of(x);
    if (s->admit != NULL) {
        TRY(s->admit(x));
    }
    exchange_allow_ms(x, ms_or_default(s->body_ms, HTTP_SERVER_BODY_MS));
    if (x->status == 0 && x->request.expects_continue) {
        return conn_write_str(x->conn, "HTTP/1.1 100 Continue\r\n\r\n");
    }
    return OK;
}

static enum err exchange_serve(struct http_exchange *x)
{
    TRY(server_of(x)->serve(x));
    if (x->status == 0) {
        return ERR_INVAL;
    }
    if (!x->closing) {
        exchange_fini(x);
        exchange_init(x, x->conn);
        exchange_allow_ms(x, server_of(x)->idle_ms);
    }
    return OK;
}

static enum err exchange_step(struct http_exchange *x, bool *out_used)
{
    const enum http_request_stage before = x->request.stage;
    struct slice input = conn_peek(x->conn);
    const size_t had = input.n;
    if (had > 0 && !x->begun) {
        exchange_begin(x);
    }
    const enum err e = http_request_feed(&x->request, &input);
    conn_consume(x->conn, had - input.n);
    *out_used = input.n < had;
    if (e != OK) {
        return exchange_refuse(x, x->request.refusal, x->request.why);
    }
    if (!body_fits_budget(x)) {
        return exchange_refuse(x, 503, "Too many large requests are under way.");
    }
    if (x->request.stage == HTTP_REQUEST_COMPLETE) {
        return exchange_serve(x);
    }
    if (x->request.stage != before) {
        return body_invite(x);
    }
    return OK;
}

/* Waits for more input until the deadline. A client that has begun no request is closed without a word, since it would
 * take an answer for that to its next one. */
static enum err exchange_wait(struct http_exchange *x)
{
    const uint64_t left_ms = u64_minus(x->deadline_ms, loop_mono_ms(conn_loop(x->conn)));
    const bool silent = x->request.head.len == 0;
    const bool may_finish = x->request.stage == HTTP_REQUEST_BODY || (server_of(x)->probes && !silent);
    if ((conn_draining(x->conn) && !may_finish) || (left_ms == 0 && silent)) {
        return ERR_CLOSED;
    }
    if (left_ms == 0) {
        TRY(exchange_refuse(x, 408, "The request came too slowly."));
        return ERR_CLOSED;
    }
    conn_set_idle_ms(x->conn, left_ms);
    return OK;
}

enum err http_server_open(struct conn *c, void *session)
{
    exchange_init(session, c);
    exchange_begin(session);
    conn_set_idle_ms(c, ms_or_default(server_of(session)->head_ms, HTTP_SERVER_HEAD_MS));
    return OK;
}

enum err http_server_input(struct conn *c, void *session)
{
    struct http_exchange *x = session;
    for (bool used = true; used;) {
        const enum err e = exchange_step(x, &used);
        if (e == ERR_NOMEM && x->status == 0) {
            TRY(exchange_refuse(x, 503, "The server is short of memory."));
        } else if (e != OK && x->status == 0) {
            TRY(exchange_refuse(x, 500, "The server has failed."));
        }
        if (e != OK || x->closing || conn_gone(c)) {
            return ERR_CLOSED;
        }
    }
    return exchange_wait(x);
}

/* A request may have come together with the event. */
enum err http_server_event(struct conn *c, void *session, enum conn_event event)
{
    (void)event;
    return http_server_input(c, session);
}

void http_server_close(struct conn *c, void *session)
{
    (void)c;
    exchange_fini(session);
}
