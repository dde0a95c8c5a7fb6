/* Ends the sessions whose protocol or network is forbidden. Each round asks the directory which users and
 * domains have changed. A session is checked once after its login, which may have used a cached answer, and again after
 * each change that concerns it. While the directory does not answer, sessions stay open. */
#include <stdlib.h>

#include "frontend/backend/access_check.h"
#include "frontend/backend/sessions_internal.h"
#include "proto/base/compare.h"
#include "proto/base/scope.h"
#include "proto/mail/login.h"
#include "proto/message/mail_address.h"

#define ACCESS_BATCH_MAX 500
#define ACCESS_CALL_MS 500 /* The sessions' other updates must not wait for the directory. */
#define ACCESS_ARENA_BYTES (2 * 1024 * 1024)

struct access_round {
    struct backend *backend;
    const Pb__ReadAccessResult *changes;
    size_t n;
    struct session *sessions[ACCESS_BATCH_MAX];
    Pb__AccessQuestion questions[ACCESS_BATCH_MAX];
    Pb__AccessQuestion *list[ACCESS_BATCH_MAX];
};

static enum err access_call(struct backend *b, const Pb__ReadAccess *req, struct arena *arena,
                            const Pb__ReadAccessResult **out)
{
    const struct backend_request call = {.call = rpc_access(req, out), .timeout_ms = ACCESS_CALL_MS};
    SCOPED_REPLY(reply);
    return backend_call(b, &call, arena, &reply);
}

static enum err access_ask_batch(struct access_round *round)
{
    Pb__ReadAccess req = PB__READ_ACCESS__INIT;
    const Pb__ReadAccessResult *r = NULL;
    SCOPED_ARENA(arena, ACCESS_ARENA_BYTES);
    req.questions = round->list;
    req.n_questions = round->n;
    TRY(access_call(round->backend, &req, &arena, &r));
    for (size_t i = 0; i < round->n && i < r->n_allowed; i++) {
        round->sessions[i]->access_checked = r->allowed[i];
        if (!r->allowed[i]) {
            session_end(round->sessions[i]);
        }
    }
    round->n = 0;
    return OK;
}

static bool access_has_changed(const Pb__ReadAccessResult *changes, const char *name)
{
    return changes->all_changed || (changes->n_changed > 0 && bsearch(&name, changes->changed, changes->n_changed,
                                                                      sizeof(char *), compare_strings) != NULL);
}

static enum err access_mark_changed(struct access_round *round, struct session *s)
{
    if (round->changes->unused) {
        s->access_checked = true;
    } else if (access_has_changed(round->changes, s->text) ||
               access_has_changed(round->changes, mail_address_domain(s->text))) {
        s->access_checked = false;
    }
    return OK;
}

/* A master may read the mail of any user, but may not send as a user whose restrictions forbid submission. */
static enum err access_collect(struct access_round *round, struct session *s)
{
    if (s->access_checked || (s->grant.master != 0 && s->grant.protocol != LOGIN_SUBMISSION)) {
        return OK;
    }
    round->sessions[round->n] = s;
    round->questions[round->n] = access_question_of(s->text, &s->grant);
    round->list[round->n] = &round->questions[round->n];
    if (++round->n < ACCESS_BATCH_MAX) {
        return OK;
    }
    return access_ask_batch(round);
}

static enum err access_visit_all(struct session_registry *r, struct access_round *round,
                                 enum err (*visit)(struct access_round *round, struct session *s))
{
    struct hmap_iter it = hmap_iter_make(&r->shards);
    for (struct hmap_node *h = hmap_iter_next(&it); h != NULL; h = hmap_iter_next(&it)) {
        struct shard_sessions *shard = HMAP_ENTRY(h, struct shard_sessions, node);
        LIST_FOREACH_SAFE (at, &shard->told) {
            TRY(visit(round, LIST_ENTRY(at, struct session, node)));
        }
        LIST_FOREACH_SAFE (at, &shard->unsent) {
            TRY(visit(round, LIST_ENTRY(at, struct session, node)));
        }
    }
    return OK;
}

enum err sessions_check_access(struct session_registry *r)
{
    Pb__ReadAccess req = PB__READ_ACCESS__INIT;
    struct hmap_iter shards = hmap_iter_make(&r->shards);
    SCOPED_ARENA(arena, ACCESS_ARENA_BYTES);
    if (hmap_iter_next(&shards) == NULL || !backend_has(r->backend, FEATURE_ACCESS)) {
        return OK;
    }
    struct access_round *round = arena_zalloc(&arena, sizeof(*round));
    TRY_ALLOC(round);
    round->backend = r->backend;
    req.after_version = r->access_version;
    TRY(access_call(r->backend, &req, &arena, &round->changes));
    if (round->changes->n_changed > 0) {
        qsort(round->changes->changed, round->changes->n_changed, sizeof(char *), compare_strings);
    }
    TRY(access_visit_all(r, round, access_mark_changed));
    r->access_version = round->changes->version;
    TRY(access_visit_all(r, round, access_collect));
    if (round->n == 0) {
        return OK;
    }
    return access_ask_batch(round);
}
