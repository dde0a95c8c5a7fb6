/* ReadSessions: all sessions of a shard, in pages. Its leader answers which of them are to end. A session that is to
 * end is drained: between commands its client hears why. A command that still runs at the next update is cut. */
#include "frontend/backend/sessions_internal.h"
#include "proto/base/bytes.h"
#include "proto/base/clock.h"
#include "proto/base/scope.h"

#define PAGE_SESSIONS 500

/* Storage's answer for a session: the version of its credentials, 0 if it is to end; the account's shard, 0 if it is
 * still the same. */
static void verdict_take(struct session_registry *r, struct session *s, uint64_t version, uint32_t shard)
{
    if (version == 0) {
        session_end(s);
    } else {
        s->version = version;
    }
    if (shard != 0) {
        s->shard.v = shard;
        list_remove(&s->node);
        (void)pthread_mutex_lock(&r->lock);
        list_push_back(&r->fresh, &s->node);
        (void)pthread_mutex_unlock(&r->lock);
    }
}

/* Some sessions of one shard, and where they stand among all of them. */
struct page {
    struct session *list[PAGE_SESSIONS];
    size_t n;
    uint32_t number; /* from 0 */
    bool last;
};

static enum err page_send(struct session_registry *r, struct shard_id shard, const struct page *p)
{
    SCOPED_ARENA(arena, SESSIONS_ARENA_BYTES);
    Pb__ReadSessions req = PB__READ_SESSIONS__INIT;
    const Pb__ReadSessionsResult *answer = NULL;
    Pb__SessionRow *rows = arena_alloc(&arena, (p->n + 1) * sizeof(*rows));
    req.sessions = arena_alloc(&arena, (p->n + 1) * sizeof(*req.sessions));
    if (rows == NULL || req.sessions == NULL) {
        return ERR_LIMIT;
    }
    uint64_t now_ms = clock_mono_ms(clock_system());
    for (size_t i = 0; i < p->n; i++) {
        session_row_fill(&rows[i], p->list[i], now_ms);
        req.sessions[i] = &rows[i];
    }
    req.n_sessions = p->n;
    req.frontend = r->id;
    req.name = r->name;
    req.page = p->number;
    req.last = p->last;
    sessions_count_update();
    TRY(backend_query(r->backend, shard, rpc_sessions(&req, &answer), &arena));
    if (answer->versions.len != p->n * 8) {
        return ERR_HERE(ERR_CORRUPT);
    }
    bool moved = answer->shards.len == p->n * 4; /* empty when no account has moved */
    for (size_t i = 0; i < p->n; i++) {
        uint32_t to = moved ? get_le32(answer->shards.data + i * 4) : 0;
        verdict_take(r, p->list[i], get_le64(answer->versions.data + i * 8), to);
    }
    return OK;
}

/* A shard without sessions gets one empty page. After an error it is told again in the next round. */
void sessions_send_all(struct session_registry *r, struct shard_sessions *shard)
{
    struct page p = {.last = false};
    sessions_mark_unsent(shard);
    for (struct list *it = shard->unsent.next; !p.last; p.number++) {
        for (p.n = 0; p.n < PAGE_SESSIONS && it != &shard->unsent; it = it->next) {
            p.list[p.n++] = LIST_ENTRY(it, struct session, node);
        }
        p.last = it == &shard->unsent;
        if (page_send(r, shard->id, &p) != OK) {
            return;
        }
    }
}
