/* The sessions that are logged in on this frontend. Every two seconds they are sent to the leaders of their accounts'
 * shards, so that an operator can list them. The leaders answer with the sessions that must end: the password has
 * changed, or the user was disabled, removed or kicked. Since the frontend polls, a lost message cannot keep a session
 * alive. While a shard has no leader its sessions stay open, but their commands fail.
 *
 * Usually a node gets only the changes. A shard gets its whole list when its leader is not known, runs an older
 * program, or has a doubt about one of the sessions.
 *
 * Threads: loops add to `fresh`; everything else belongs to the registry's thread, which also finds out when a
 * connection has ended. */
#include <stdio.h>
#include <unistd.h>

#include "frontend/backend/sessions_internal.h"
#include "frontend/net/conn.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/rng.h"

#define UPDATE_MS 2000
#define ENDED_BYTES_MAX (32 * 1024) /* of a shard in a round; with more its list is told anew */

METRIC_GAUGE(metric_sessions, "pillarbox_sessions", "Number of logged-in sessions, as last reported to storage.");

/* --- life --- */

enum err session_registry_open(struct backend *b, struct session_registry **out)
{
    char host[256] = "";
    struct session_registry *r = mem_zalloc(sizeof(*r));
    TRY_ALLOC(r);
    (void)gethostname(host, sizeof(host) - 1); /* without a host name the number alone identifies this process */
    (void)snprintf(r->name, sizeof(r->name), "%s/%d", host, (int)getpid());
    r->backend = b;
    r->id = rng_u64(rng_system());
    (void)pthread_mutex_init(&r->lock, NULL);
    list_init(&r->fresh);
    hmap_init(&r->shards);
    *out = r;
    return OK;
}

static void session_free(struct session *s)
{
    list_remove(&s->node);
    conn_handle_unref(s->conn);
    mem_free(s);
}

static void sessions_free(struct list *sessions)
{
    LIST_FOREACH_SAFE (it, sessions) {
        session_free(LIST_ENTRY(it, struct session, node));
    }
}

static void shard_free(struct session_registry *r, struct shard_sessions *shard)
{
    sessions_free(&shard->told);
    sessions_free(&shard->unsent);
    buf_fini(&shard->ended);
    hmap_remove(&r->shards, &shard->node);
    mem_free(shard);
}

void session_registry_close(struct session_registry *r)
{
    struct hmap_iter it = hmap_iter_make(&r->shards);
    for (struct hmap_node *h = hmap_iter_next(&it); h != NULL; h = hmap_iter_next(&it)) {
        shard_free(r, HMAP_ENTRY(h, struct shard_sessions, node));
    }
    hmap_fini(&r->shards);
    sessions_free(&r->fresh);
    (void)pthread_mutex_destroy(&r->lock);
    mem_free(r);
}

static char *text_put(char *at, const char *z)
{
    size_t n = strlen(z) + 1;
    memcpy(at, z, n);
    return at + n;
}

enum err backend_session_begin(struct backend *b, const struct account_ref *a, struct conn *c)
{
    struct session_registry *r = b->sessions;
    const char *tls = conn_tls_description(c);
    size_t bytes = strlen(a->name) + strlen(conn_peer_ip(c)) + strlen(tls) + 3;
    struct session *s = mem_zalloc(sizeof(*s) + bytes);
    TRY_ALLOC(s);
    s->conn = conn_handle_ref(c);
    if (s->conn == NULL) {
        mem_free(s);
        return ERR_NOMEM;
    }
    s->account = a->id;
    s->shard = a->shard;
    s->version = a->version;
    s->began_ms = clock_mono_ms(clock_system());
    s->suspensions_before = nodes_suspensions(b->nodes);
    s->protocol = conn_proto(c)->name;
    char *at = text_put(s->text, a->name);
    s->address = at;
    at = text_put(at, conn_peer_ip(c));
    s->tls = at;
    (void)text_put(at, tls);
    s->grant = a->grant;
    (void)pthread_mutex_lock(&r->lock);
    list_push_back(&r->fresh, &s->node);
    (void)pthread_mutex_unlock(&r->lock);
    return OK;
}

/* --- shards --- */

static struct shard_sessions *shard_new(struct session_registry *r, struct shard_id id)
{
    struct shard_sessions *shard = mem_zalloc(sizeof(*shard));
    if (shard == NULL || hmap_insert(&r->shards, &shard->node, id.v) != OK) {
        mem_free(shard);
        return NULL;
    }
    shard->id = id;
    list_init(&shard->told);
    list_init(&shard->unsent);
    buf_init(&shard->ended, ENDED_BYTES_MAX);
    return shard;
}

/* Frees the sessions whose connections have ended, and returns how many are left. */
static size_t shard_sweep(struct shard_sessions *shard)
{
    size_t left = 0;
    bool noted = true;
    struct list *const lists[] = {&shard->told, &shard->unsent};
    for (size_t i = 0; i < 2; i++) {
        LIST_FOREACH_SAFE (it, lists[i]) {
            struct session *s = LIST_ENTRY(it, struct session, node);
            if (conn_handle_alive(s->conn)) {
                left++;
                continue;
            }
            if (lists[i] == &shard->told && buf_append(&shard->ended, &s->number, sizeof(s->number)) != OK) {
                noted = false;
            }
            session_free(s);
        }
    }
    if (!noted) {
        sessions_mark_unsent(shard);
    }
    return left;
}

/* --- the reporter --- */

/* With the lock held: takes what has come. Without memory a session waits for the next round. */
static void fresh_take(struct session_registry *r)
{
    LIST_FOREACH_SAFE (it, &r->fresh) {
        struct session *s = LIST_ENTRY(it, struct session, node);
        struct shard_sessions *shard = sessions_of(r, s->shard.v);
        if (!conn_handle_alive(s->conn)) {
            session_free(s);
        } else if (shard != NULL || (shard = shard_new(r, s->shard)) != NULL) {
            list_remove(it);
            list_push_back(&shard->unsent, it);
        }
    }
}

static void registry_sweep(struct session_registry *r)
{
    size_t left = 0;
    struct hmap_iter it = hmap_iter_make(&r->shards);
    for (struct hmap_node *h = hmap_iter_next(&it); h != NULL; h = hmap_iter_next(&it)) {
        left += shard_sweep(HMAP_ENTRY(h, struct shard_sessions, node));
    }
    metric_set(&metric_sessions, (int64_t)left);
}

/* A shard whose last session has ended is told so once. If that fails, its leader forgets the list by itself. */
static void registry_update(struct session_registry *r)
{
    registry_sweep(r);
    sessions_send_changes(r);
    struct hmap_iter it = hmap_iter_make(&r->shards);
    for (struct hmap_node *h = hmap_iter_next(&it); h != NULL && !job_stopping(&r->job); h = hmap_iter_next(&it)) {
        struct shard_sessions *shard = HMAP_ENTRY(h, struct shard_sessions, node);
        bool empty = list_empty(&shard->told) && list_empty(&shard->unsent);
        if (shard->doubtful) {
            sessions_send_all(r, shard);
        }
        if (empty) {
            shard_free(r, shard);
        }
    }
    sessions_check_grants(r);
    (void)!sessions_check_suspensions(r);
    (void)!sessions_check_access(r);
}

static void reporter_main(void *arg)
{
    struct session_registry *r = arg;
    do {
        (void)pthread_mutex_lock(&r->lock);
        fresh_take(r);
        (void)pthread_mutex_unlock(&r->lock);
        registry_update(r);
    } while (job_sleep(&r->job, UPDATE_MS) == OK);
}

enum err session_registry_start(struct session_registry *r)
{
    return job_start(&r->job, "pb-sessions", reporter_main, r);
}

void session_registry_stop(struct session_registry *r)
{
    job_stop(&r->job);
}
