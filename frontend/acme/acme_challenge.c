#include "frontend/acme/acme_challenge.h"

#include <stdio.h>

#include "frontend/acme/acme_http.h"
#include "frontend/acme/acme_store.h"
#include "proto/base/explain.h"
#include "proto/base/rng.h"

#define OPEN_S ACME_HOUR_S /* then a challenge that nobody has closed is dropped */
#define SELF_CHECK_MS (OPEN_S * 1000 / 2)
#define OPEN_MAX 64
#define ANSWER_BYTES_MAX 4096

struct change {
    const char *token;
    Pb__AcmeChallenge *added; /* NULL: the token's challenge is only removed */
    int64_t now_s;
};

/* When there are too many, as after many restarts, the oldest ones make room. */
static enum err challenges_edit(Pb__Setting *setting, struct arena *arena, void *user)
{
    const struct change *c = user;
    Pb__AcmeChallenges *all = setting->acme_challenges;
    Pb__AcmeChallenge **kept = arena_calloc(arena, OPEN_MAX, sizeof(Pb__AcmeChallenge *));
    size_t n = 0;
    TRY_ALLOC(kept);
    if (c->added != NULL) {
        kept[n++] = c->added;
    }
    for (size_t i = 0; i < all->n_open && n < OPEN_MAX; i++) {
        if (all->open[i]->expires_s > c->now_s && strcmp(all->open[i]->token, c->token) != 0) {
            kept[n++] = all->open[i];
        }
    }
    all->open = kept;
    all->n_open = n;
    return OK;
}

static enum err challenges_change(struct acme *a, const char *token, Pb__AcmeChallenge *added)
{
    struct change c = {.token = token, .added = added, .now_s = acme_wall_s(a)};
    return acme_store_change(a->cfg.backend, PB__SETTING_KIND__SETTING_ACME_CHALLENGES, "*", challenges_edit, &c);
}

enum err acme_challenge_open(struct acme *a, const char *token, const char *answer)
{
    Pb__AcmeChallenge challenge = PB__ACME_CHALLENGE__INIT;
    challenge.token = (char *)(uintptr_t)token;
    challenge.answer = (char *)(uintptr_t)answer;
    challenge.expires_s = acme_wall_s(a) + OPEN_S;
    TRY(challenges_change(a, token, &challenge));
    return fiber_job_sleep(&a->job, 2 * ACME_CHALLENGES_CACHE_MS);
}

void acme_challenge_close(struct acme *a, const char *token)
{
    if (!fiber_job_stopping(&a->job)) {
        acme_log_storage_error(a, "close a challenge", challenges_change(a, token, NULL));
    }
}

/* --- whether a name points here --- */

static void random_token(char out[ACME_SELF_CHECK_BYTES])
{
    (void)snprintf(out, ACME_SELF_CHECK_BYTES, "%016llx%016llx", (unsigned long long)rng_u64(rng_system()),
                   (unsigned long long)rng_u64(rng_system()));
}

/* The answer has nothing of the token, so a server that echoes requests does not pass. */
enum err acme_self_check_refresh(struct acme *a)
{
    struct acme_self_check self_check = {.until_ms = acme_mono_ms() + SELF_CHECK_MS};
    if (acme_mono_ms() < a->self_check.until_ms) {
        return OK;
    }
    random_token(self_check.token);
    random_token(self_check.answer);
    TRY(acme_challenge_open(a, self_check.token, self_check.answer));
    a->self_check = self_check;
    return OK;
}

enum err acme_name_points_here(struct acme *a, const char *name, struct buf *why)
{
    const struct acme_self_check self_check = a->self_check; /* it may be replaced meanwhile */
    char path[sizeof(ACME_CHALLENGE_PATH) + ACME_SELF_CHECK_BYTES];
    SCOPED_BUF(body, ANSWER_BYTES_MAX);
    struct http_response response = {.body = &body};
    (void)snprintf(path, sizeof(path), ACME_CHALLENGE_PATH "%s", self_check.token);
    enum err e = acme_http_name(a, name, path, &response, why);
    if (response.status != 0 && (response.status != 200 || !slice_eq_str(buf_slice(&body), self_check.answer))) {
        buf_reset(why);
        return EXPLAIN(why, ERR_NOTFOUND,
                       "cannot confirm that the name points to this server: an HTTP request to port %u does not give "
                       "our token (a test value that this server publishes); the response had HTTP status %llu",
                       a->cfg.port, (unsigned long long)response.status);
    }
    return e;
}
