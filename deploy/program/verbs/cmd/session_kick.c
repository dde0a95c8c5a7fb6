#include <stdio.h>
#include <time.h>

#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/verbs/cluster/nodes.h"
#include "proto/base/clock.h"

#define REPORT_MS 2500 /* by then every frontend has reported the sessions that ran before */
#define WAIT_MS 10000
#define POLL_MS 250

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

/* Until they have ended, or it takes too long. *out_left: how many still run. */
static enum err session_kick_all(struct verb *v, const char *name, uint32_t *out_left)
{
    const Pb__ResolvedTarget *user;
    uint64_t begun_ms = clock_mono_ms(clock_system());
    uint64_t spent_ms = 0;
    TRY(verb_account_find(v, name, &user));
    struct shard_id shard = {user->shard};
    struct account_id account = {user->account};
    verb_audit(v, user->name, "", "sessions=ended");
    do {
        TRY(session_kick_once(v, shard, account, begun_ms, out_left));
        nanosleep(&(struct timespec){.tv_nsec = POLL_MS * 1000000L}, NULL);
        spent_ms = clock_mono_ms(clock_system()) - begun_ms;
    } while ((*out_left > 0 || spent_ms < REPORT_MS) && spent_ms < WAIT_MS);
    return OK;
}

static int session_kick_run(struct verb *v, int argc, char **argv)
{
    uint32_t left = 0;
    if (argc != 1) {
        return CTL_USAGE;
    }
    enum err e = session_kick_all(v, argv[0], &left);
    if (e != OK) {
        return old_level_fail("session kick", argv[0], e);
    }
    if (left > 0) {
        fprintf(stderr, "pillarbox ctl: session kick: %s: %u sessions still run; does their frontend answer?\n",
                argv[0], left);
        return 1;
    }
    return 0;
}

VERB(session_kick) = {
    .name = "session kick",
    .old_args = "ADDRESS",
    .help = "end a user's sessions on all frontends; the user may log in again",
    .old_run = session_kick_run,
};
