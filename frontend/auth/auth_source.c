/* A remote account without a hash: its source says whether a password is right. */
#include "frontend/auth/auth_attempt.h"
#include "frontend/net/conn.h"
#include "frontend/source/source.h"

#define TURN_POLL_MS 50
#define TURN_POLLS_MAX 400

bool auth_source_knows(const struct auth_attempt *t)
{
    const Pb__ReadAccountResult *r = t->state;
    return t->auth->cfg.sources != NULL && r->remote != NULL && r->remote->remote && r->credentials != NULL &&
           r->credentials->argon2id.len == 0 && r->credentials->crypt.len == 0 && !r->credentials->password_off;
}

static enum err source_ask(struct auth_attempt *t)
{
    const struct auth_config *cfg = &t->auth->cfg;
    const struct sockaddr_storage peer = attempt_peer(t);
    if (attempt_throttled(t)) {
        return ERR_THROTTLED;
    }
    enum err e = source_password_check(cfg->sources, cfg->backend, t->state->remote->source, t->account.name,
                                       t->password, &peer);
    if (e == ERR_AUTH) {
        attempt_count_failure(t);
    }
    return e;
}

/* A source takes seconds to refuse a password. An account's attempts take turns, or all that are sent together would
 * pass the limits before the first has failed. */
enum err auth_source_check(struct auth_attempt *t)
{
    bool *taken = &t->auth->source_turns[t->account.id.v % AUTH_SOURCE_TURNS];
    for (unsigned polls = 0; __atomic_exchange_n(taken, true, __ATOMIC_ACQUIRE); polls++) {
        if (polls == TURN_POLLS_MAX || (t->conn != NULL && conn_gone(t->conn))) {
            return ERR_UNAVAILABLE;
        }
        attempt_pause(t, TURN_POLL_MS);
    }
    enum err e = source_ask(t);
    __atomic_store_n(taken, false, __ATOMIC_RELEASE);
    return e;
}
