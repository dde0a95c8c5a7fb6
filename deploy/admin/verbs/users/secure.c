#include "deploy/admin/verbs/users/secure.h"

#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/users/session.h"
#include "frontend/backend/backend_caches.h"
#include "frontend/backend/backend_node.h"

#define WAITS_MAX 4

_Static_assert(2 * VERB_SESSIONS_UPDATE_MS >= BACKEND_RESOLVED_MS,
               "a wait outlasts the frontends' copies of a forward");

enum err verb_secure_pass_begin(struct verb *v, struct verb_secure *s)
{
    const Pb__ResolvedTarget *user;
    TRY(verb_account_find(v, s->user.name, &user));
    if (user->account != s->user.id.v) {
        return ERR_NOTFOUND;
    }
    s->user.shard.v = user->shard;
    s->found = 0;
    return OK;
}

enum err verb_secure_repeat(struct verb *v, struct verb_secure *s, verb_secure_pass pass, void *user)
{
    for (int waits = 0; waits < WAITS_MAX; waits++) {
        (void)verb_flush(v);
        TRY(verb_sessions_kick(v, s->user.shard, s->user.id, s->user.name));
        backend_pause(VERB_SESSIONS_UPDATE_MS);
        TRY(pass(v, s, user));
        if (s->found == 0) {
            return OK;
        }
        verb_warn(
            v, CODED("secure.again",
                     "one of the account's settings was changed again while the account was being secured, so someone "
                     "may still have access. The setting has been reset again; see the audit log for who changed it"));
    }
    return verb_fail(
        v, ERR_LOCKED, NULL,
        CODED("secure.still",
              "the account could not be secured, because someone is still changing it; the audit log shows who"));
}
