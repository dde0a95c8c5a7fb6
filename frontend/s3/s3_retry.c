#include "frontend/s3/s3_retry.h"

#include <poll.h>

#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"

#define PAUSE_MS_FIRST 20
#define PAUSE_MS_MAX 5000
#define TOKEN_WAIT_MS 120000 /* Kubernetes may take more than a minute to update a mounted Secret */
#define RENEWALS_MAX 8
#define CANCEL_POLL_MS 100

struct retries {
    const bool *cancelled; /* atomic */
    unsigned attempts;
    unsigned renewals;         /* attempts that followed at once, because the credentials had changed */
    uint64_t first_failure_ms; /* the time counts from here, so that a long transfer is retried too */
    uint64_t pause_ms;
    uint64_t asked_pause_ms; /* by the last answer */
    bool proxied;            /* The last attempt went through the proxy. */
};

static bool retries_cancelled(const struct retries *t)
{
    return __atomic_load_n(t->cancelled, __ATOMIC_ACQUIRE);
}

static void retries_sleep(const struct retries *t, uint64_t ms)
{
    for (; ms > 0 && !retries_cancelled(t); ms = u64_minus(ms, CANCEL_POLL_MS)) {
        (void)poll(NULL, 0, (int)u64_min(ms, CANCEL_POLL_MS));
    }
}

/* False, at once: the time is up. */
static bool retries_pause(struct retries *t, uint64_t limit_ms)
{
    const uint64_t left_ms = u64_minus(limit_ms, clock_mono_ms(clock_system()) - t->first_failure_ms);
    const uint64_t ms = u64_max(t->pause_ms, t->asked_pause_ms) + rng_below(rng_system(), t->pause_ms);
    t->pause_ms = u64_min(2 * t->pause_ms, PAUSE_MS_MAX);
    retries_sleep(t, u64_min(ms, left_ms));
    return left_ms > 0;
}

/* Whether another attempt follows. Any refusal can come from a half-written file, which may lack the region too. */
static bool retries_continue(struct retries *t, struct s3_client *c, const struct s3_session *used, enum err e)
{
    if (t->attempts++ == 0) {
        t->first_failure_ms = clock_mono_ms(clock_system());
    }
    if (e == ERR_UNAVAILABLE) {
        return retries_pause(t, s3_client_retry_ms(c));
    }
    if (e != ERR_PERM && e != ERR_EXPIRED && e != ERR_IO) {
        return false;
    }
    SCOPED(s3_session_unref) struct s3_session *current = s3_client_session(c);
    if (current != used && t->renewals++ < RENEWALS_MAX) {
        return true;
    }
    return (e == ERR_EXPIRED || s3_client_file_unsettled(c)) &&
           retries_pause(t, u64_min(s3_client_retry_ms(c), TOKEN_WAIT_MS));
}

static enum err attempts_run(struct retries *t, struct s3_client *c, const struct s3_request *r, struct buf *reason)
{
    const struct slice key = slice_str(r->key);
    if (key.n >= BUCKET_KEY_BYTES || (r->query.n == 0 && !s3_url_path_valid(key))) {
        return EXPLAIN(reason, ERR_HERE(ERR_IO),
                       "the object key is too long, or has a segment that is empty, \".\" or \"..\"");
    }
    while (!retries_cancelled(t)) {
        SCOPED(s3_session_unref) struct s3_session *s = s3_client_session(c);
        buf_reset(reason);
        t->asked_pause_ms = 0;
        const enum err e = s3_request_attempt(c, s, r, &t->asked_pause_ms, reason);
        t->proxied = s->proxy.port != 0;
        if (r->out_repeated != NULL && e == ERR_UNAVAILABLE) {
            *r->out_repeated = true;
        }
        if (!retries_continue(t, c, s, e)) {
            return e;
        }
    }
    buf_reset(reason);
    return EXPLAIN(reason, ERR_UNAVAILABLE, "the request was cancelled");
}

/* If `why` is small, it gets the start of the text. */
static enum err attempts_describe(const struct retries *t, const struct s3_url *url, const struct s3_request *r,
                                  struct slice reason, struct buf *why)
{
    SCOPED_BUF(text, 2 * S3_REASON_BYTES_MAX);
    TRY(buf_printf(&text, "%s %s%s/%s/", r->method, url->scheme, url->authority, url->bucket));
    TRY(s3_url_path_encode(&text, slice_str(url->prefix)));
    TRY(s3_url_path_encode(&text, slice_str(r->key)));
    if (t->proxied) {
        TRY(buf_append_str(&text, " through bucket.proxy_url"));
    }
    TRY(buf_append_str(&text, ": "));
    TRY(buf_append_slice(&text, reason));
    if (t->attempts > 1) {
        TRY(buf_printf(&text, " (%u attempts)", t->attempts));
    }
    return buf_append_slice(why, slice_sub(buf_slice(&text), 0, why->limit_bytes - why->len));
}

enum err s3_retry(struct s3_client *c, const struct s3_request *r, struct buf *why)
{
    SCOPED_BUF(reason, S3_REASON_BYTES_MAX);
    struct s3_stoppable call = {.stopped = s3_request_stop_flag(c, r)};
    struct retries t = {.cancelled = call.stopped, .pause_ms = PAUSE_MS_FIRST};
    s3_client_register(c, &call);
    enum err e = attempts_run(&t, c, r, &reason);
    s3_client_unregister(c, &call);
    if (e == OK || e == ERR_NOMEM || (e == ERR_NOTFOUND && r->reports_notfound) ||
        (e == ERR_LIMIT && r->reports_limit)) {
        return e;
    }
    if (e == ERR_EXPIRED) {
        e = ERR_PERM;
    } else if (e == ERR_NOTFOUND || e == ERR_LIMIT || (e == ERR_COLD && r->range.n == 0)) {
        e = ERR_HERE(ERR_IO);
    }
    return explain_error(attempts_describe(&t, &c->url, r, buf_slice(&reason), why), e);
}
