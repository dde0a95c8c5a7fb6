/* Ends the sessions of suspended tenants' users. The map says how many suspensions there have been. While that number
 * is 0 nothing is asked. Otherwise each session's domain is asked about once, in batches, and again after each further
 * suspension. That also finds a session that has logged in by a cached answer, and one whose tenant was resumed before
 * the question came. */
#include "frontend/backend/sessions_internal.h"
#include "proto/base/clock.h"
#include "proto/base/scope.h"
#include "proto/mail/login.h"
#include "proto/message/mail_address.h"
#include "proto/schema/tenant.pb-c.h"

#define ASK_SESSIONS 500
#define ASK_MS 500 /* the sessions' other updates must not wait for the directory */
#define ANSWER_ARENA_BYTES (1024 * 1024)

struct suspension_batch {
    struct backend *backend;
    uint64_t suspensions;
    size_t n;
    struct session *sessions[ASK_SESSIONS];
    char *domains[ASK_SESSIONS];
};

/* Whether the session is older than the end of its domain's last suspension, if the answer was made at at_ms. The age
 * comes from wall clocks, which may jump, so it counts only if the cluster has had a suspension since the login. */
static bool outlasts_suspension(const struct session *s, const Pb__ReadSuspendedResult *r, size_t i, uint64_t at_ms)
{
    return i < r->n_resumed_ago_ms && r->resumed_ago_ms[i] != 0 && r->suspensions > s->suspensions_before &&
           at_ms - s->began_ms > r->resumed_ago_ms[i];
}

static enum err suspension_ask(struct suspension_batch *b)
{
    SCOPED_ARENA(arena, ANSWER_ARENA_BYTES);
    const Pb__ReadSuspendedResult *r = NULL;
    SCOPED_REPLY(reply);
    Pb__ReadSuspended req = PB__READ_SUSPENDED__INIT;
    const struct backend_request call = {.call = rpc_suspended(&req, &r), .timeout_ms = ASK_MS};
    req.domains = b->domains;
    req.n_domains = b->n;
    const uint64_t asked_ms = clock_mono_ms(clock_system());
    TRY(backend_call(b->backend, &call, &arena, &reply));
    const uint64_t answered_ms = clock_mono_ms(clock_system());
    for (size_t i = 0; i < b->n && i < r->n_suspended; i++) {
        if (r->suspended[i] || outlasts_suspension(b->sessions[i], r, i, asked_ms)) {
            session_end(b->sessions[i]);
        } else if (!outlasts_suspension(b->sessions[i], r, i, answered_ms)) { /* else the next round decides */
            b->sessions[i]->suspensions = r->suspensions;
        }
    }
    b->n = 0;
    return OK;
}

/* A master may stay, as with a disabled user, but may not send. */
static bool ends_if_suspended(const struct session *s)
{
    return s->grant.master == 0 || strcmp(s->protocol, login_protocol_name(LOGIN_SUBMISSION)) == 0;
}

static enum err suspension_collect(struct suspension_batch *b, struct list *sessions)
{
    LIST_FOREACH_SAFE (it, sessions) {
        struct session *s = LIST_ENTRY(it, struct session, node);
        if (s->suspensions < b->suspensions && ends_if_suspended(s)) {
            b->sessions[b->n] = s;
            b->domains[b->n++] = (char *)(uintptr_t)mail_address_domain(s->text);
        }
        if (b->n == ASK_SESSIONS) {
            TRY(suspension_ask(b));
        }
    }
    return OK;
}

enum err sessions_check_suspensions(struct session_registry *r)
{
    struct suspension_batch b = {.backend = r->backend, .suspensions = nodes_suspensions(r->backend->nodes)};
    struct hmap_iter it = hmap_iter_make(&r->shards);
    for (struct hmap_node *h = hmap_iter_next(&it); h != NULL && b.suspensions > 0; h = hmap_iter_next(&it)) {
        struct shard_sessions *shard = HMAP_ENTRY(h, struct shard_sessions, node);
        TRY(suspension_collect(&b, &shard->told));
        TRY(suspension_collect(&b, &shard->unsent));
    }
    if (b.n == 0) {
        return OK;
    }
    return suspension_ask(&b);
}
