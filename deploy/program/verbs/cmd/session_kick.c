#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/verbs/verb.h"
#include "proto/base/clock.h"

#define UPDATE_MS 2500 /* by then every frontend has sent its sessions of before */
#define WAIT_MS 10000
#define POLL_MS 250

static const struct verb_param params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "the user"},
    {NULL},
};

/* Ends the sessions that began before begun_ms. *out: how many of them still run. */
static enum err session_kick_once(struct verb *v, struct shard_id shard, struct account_id account, uint64_t begun_ms,
                                  uint32_t *out)
{
    Pb__ReadSessionKick req = PB__READ_SESSION_KICK__INIT;
    ProtobufCMessage *reply = NULL;
    req.account = account.v;
    req.ago_ms = clock_mono_ms(clock_system()) - begun_ms;
    TRY(verb_call(v, shard, account, METHOD_SESSION_KICK, &req.base, &reply));
    *out = ((const Pb__ReadSessionKickResult *)(const void *)reply)->sessions;
    return OK;
}

/* Asks until they have ended, or it takes too long. */
static enum err session_kick_run(struct verb *v)
{
    const Pb__ResolvedTarget *user;
    const uint64_t begun_ms = clock_mono_ms(clock_system());
    uint64_t spent_ms;
    uint32_t left;
    TRY(verb_account_find(v, verb_text(v, "address"), &user));
    verb_audit(v, user->name, "", "sessions=ended");
    do {
        TRY(session_kick_once(v, (struct shard_id){user->shard}, (struct account_id){user->account}, begun_ms, &left));
        backend_pause(POLL_MS);
        spent_ms = clock_mono_ms(clock_system()) - begun_ms;
    } while ((left > 0 || spent_ms < UPDATE_MS) && spent_ms < WAIT_MS);
    if (left > 0) {
        return verb_fail(v, ERR_TIMEOUT, NULL, "%s: %u sessions still run; does their frontend answer?",
                         verb_text(v, "address"), left);
    }
    return OK;
}

VERB(session_kick) = {
    .name = "session kick",
    .help = "end a user's sessions on all frontends; the user may log in again",
    .params = params,
    .run = session_kick_run,
    .route = "DELETE /v1/users/{address}/sessions",
    .role = ROLE_USER,
    .traits = VERB_LONG,
};
