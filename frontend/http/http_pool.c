#include "frontend/http/http_pool.h"

#include <pthread.h>

#include "proto/base/clock.h"
#include "proto/base/mem.h"

#define IDLE_MAX 64
/* Firewalls forget idle connections in silence, and a request on such a one would wait for its whole time limit. */
#define IDLE_MS_MAX 15000

struct idle_connection {
    struct dial *dial; /* has an epoll of its own, so it may pass from thread to thread */
    uint64_t until_ms;
};

struct http_pool {
    pthread_mutex_t mutex;
    struct idle_connection idle[IDLE_MAX]; /* the newest is last */
    size_t n_idle;
};

enum err http_pool_new(struct http_pool **out)
{
    struct http_pool *p = mem_zalloc(sizeof(*p));
    TRY_ALLOC(p);
    pthread_mutex_init(&p->mutex, NULL);
    *out = p;
    return OK;
}

void http_pool_free(struct http_pool *p)
{
    if (p == NULL) {
        return;
    }
    for (size_t i = 0; i < p->n_idle; i++) {
        dial_free(p->idle[i].dial);
    }
    pthread_mutex_destroy(&p->mutex);
    mem_free(p);
}

static struct dial *idle_connection_take(struct http_pool *p)
{
    struct dial *dial = NULL;
    pthread_mutex_lock(&p->mutex);
    while (dial == NULL && p->n_idle > 0) {
        const struct idle_connection newest = p->idle[--p->n_idle];
        if (clock_mono_ms(clock_system()) < newest.until_ms) {
            dial = newest.dial;
        } else {
            dial_free(newest.dial);
        }
    }
    pthread_mutex_unlock(&p->mutex);
    return dial;
}

static enum err fetch_and_keep(struct http_pool *p, struct dial *dial, const struct http_client_request *r,
                               struct http_response *response, struct buf *why)
{
    TRY(http_fetch_keeping(&dial, r, response, why));
    pthread_mutex_lock(&p->mutex);
    if (dial != NULL && p->n_idle < IDLE_MAX) {
        p->idle[p->n_idle++] = (struct idle_connection){dial, clock_mono_ms(clock_system()) + IDLE_MS_MAX};
        dial = NULL;
    }
    pthread_mutex_unlock(&p->mutex);
    dial_free(dial);
    return OK;
}

enum err http_pool_fetch(struct http_pool *p, const struct http_client_request *r, struct http_response *response,
                         struct buf *why)
{
    struct dial *kept = idle_connection_take(p);
    if (kept != NULL) {
        const size_t why_bytes = why->len;
        const enum err e = fetch_and_keep(p, kept, r, response, why);
        if (e != ERR_CLOSED || response->line_bytes > 0) {
            return e;
        }
        buf_truncate(why, why_bytes);
    }
    struct http_client_request resolved = *r;
    http_request_resolve(&resolved);
    return fetch_and_keep(p, NULL, &resolved, response, why);
}
