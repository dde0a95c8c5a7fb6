/* The reasons to end a session that its account's shard does not know: the directory no longer has its master, or the
 * time of its application password is over. While the directory does not answer, masters' sessions go on. */
#include "frontend/backend/sessions_internal.h"
#include "proto/base/clock.h"
#include "proto/base/scope.h"
#include "proto/mail/login.h"
#include "proto/schema/setting.pb-c.h"

#define SETTING_ARENA_BYTES (64 * 1024)

/* A round asks for each master once. */
struct grants_round {
    struct backend *backend;
    int64_t now_s;
    bool unanswered;
    size_t n;
    struct {
        uint64_t id;
        bool removed;
    } masters[MASTERS_MAX];
};

static enum err master_ask(struct backend *b, const struct session *s, bool *out_removed)
{
    SCOPED_ARENA(arena, SETTING_ARENA_BYTES);
    Pb__ReadSettings req = PB__READ_SETTINGS__INIT;
    const Pb__ReadSettingsResult *r = NULL;
    req.kind = PB__SETTING_KIND__SETTING_MASTER;
    req.name = (char *)(uintptr_t)s->grant.master_name;
    TRY(backend_query(b, (struct shard_id){0}, rpc_settings(&req, &r), &arena));
    *out_removed = r->n_settings == 0 || r->settings[0]->master->id != s->grant.master;
    return OK;
}

static bool master_is_removed(struct grants_round *round, const struct session *s)
{
    bool removed = false;
    for (size_t i = 0; i < round->n; i++) {
        if (round->masters[i].id == s->grant.master) {
            return round->masters[i].removed;
        }
    }
    round->unanswered = round->unanswered || master_ask(round->backend, s, &removed) != OK;
    if (round->n < MASTERS_MAX) {
        round->masters[round->n].id = s->grant.master;
        round->masters[round->n++].removed = removed;
    }
    return removed;
}

static void grants_check(struct grants_round *round, struct list *sessions)
{
    LIST_FOREACH_SAFE (it, sessions) {
        struct session *s = LIST_ENTRY(it, struct session, node);
        if ((s->grant.expires_s != 0 && round->now_s >= s->grant.expires_s) ||
            (s->grant.master != 0 && master_is_removed(round, s))) {
            session_end(s);
        }
    }
}

void sessions_check_grants(struct session_registry *r)
{
    struct grants_round round = {.backend = r->backend, .now_s = clock_wall_s(clock_system())};
    struct hmap_iter it = hmap_iter_make(&r->shards);
    for (struct hmap_node *h = hmap_iter_next(&it); h != NULL; h = hmap_iter_next(&it)) {
        struct shard_sessions *shard = HMAP_ENTRY(h, struct shard_sessions, node);
        grants_check(&round, &shard->told);
        grants_check(&round, &shard->unsent);
    }
}
