#include "deploy/admin/verbs/users/session.h"

#include "deploy/admin/verbs/access/audit.h"
#include "proto/base/clock.h"

#define WAIT_MS 10000
#define POLL_MS 250

const struct verb_cell verb_session_cells[] = {
    {"user", CELL_TEXT, "Email address of the user who is logged in."},
    {"protocol", CELL_TEXT, "Protocol of the session."},
    {"address", CELL_TEXT, "IP address of the client."},
    {"tls", CELL_TEXT, "TLS version of the connection. Empty if the connection is not encrypted.", .before = "\ttls="},
    {"since", CELL_TIME, "Time at which the session logged in.", .before = "\tsince="},
    {"frontend", CELL_TEXT, "Name of the frontend that serves the session.", .before = "\tfrontend="},
    {"master", CELL_TEXT, "Name of the master user, if a master user has logged in on the user's behalf.",
     .optional = true, .before = "\tmaster="},
    {NULL},
};

static void session_row(struct verb *v, const Pb__SessionRow *row)
{
    const uint64_t since_ms = clock_wall_ms(clock_system()) - row->age_ms;
    VERB_ROW(v, {"user", .text = row->user}, {"protocol", .text = row->protocol}, {"address", .text = row->address},
             {"tls", .text = row->tls}, {"since", .seconds = (int64_t)(since_ms / 1000)},
             {"frontend", .text = row->frontend}, {"master", .text = row->master});
}

enum err verb_session_rows(struct verb *v, struct shard_id shard, struct account_id account, bool *io_partial)
{
    Pb__ReadSessionList req = PB__READ_SESSION_LIST__INIT;
    req.account = account.v;
    for (bool more = true; more;) {
        const Pb__ReadSessionListResult *r = NULL;
        TRY(verb_call(v, shard, account, rpc_session_list(&req, &r)));
        for (size_t i = 0; i < r->n_sessions; i++) {
            session_row(v, r->sessions[i]);
        }
        more = r->more;
        req.frontend = r->frontend;
        req.page = r->page;
        *io_partial = *io_partial || r->partial;
        arena_reset(&v->arena);
    }
    return OK;
}

enum err verb_sessions_end(struct verb *v, bool partial)
{
    verb_end(v);
    if (partial) {
        return verb_fail(
            v, ERR_LIMIT, NULL,
            CODED("session.many",
                  "the list is incomplete, because there are more sessions than fit in the 64 MiB that a node "
                  "uses to track them"));
    }
    return OK;
}

/* Ends the sessions that began before begun_ms. *out: how many of them still run. */
static enum err session_kick_once(struct verb *v, struct shard_id shard, struct account_id account, uint64_t begun_ms,
                                  uint32_t *out)
{
    Pb__ReadSessionKick req = PB__READ_SESSION_KICK__INIT;
    const Pb__ReadSessionKickResult *reply = NULL;
    req.account = account.v;
    req.ago_ms = clock_mono_ms(clock_system()) - begun_ms;
    TRY(verb_call(v, shard, account, rpc_session_kick(&req, &reply)));
    *out = reply->sessions;
    return OK;
}

enum err verb_sessions_kick(struct verb *v, struct shard_id shard, struct account_id account, const char *user)
{
    const uint64_t begun_ms = clock_mono_ms(clock_system());
    uint64_t spent_ms;
    uint32_t left;
    verb_audit(v, user, "", "sessions=ended");
    do {
        TRY(session_kick_once(v, shard, account, begun_ms, &left));
        backend_pause(POLL_MS);
        spent_ms = clock_mono_ms(clock_system()) - begun_ms;
    } while ((left > 0 || spent_ms < VERB_SESSIONS_UPDATE_MS) && spent_ms < WAIT_MS);
    if (left > 0) {
        return verb_fail(v, ERR_TIMEOUT, NULL,
                         CODED("session.still_open address sessions",
                               "%s: %u sessions are still open; check that their frontend is responding"),
                         verb_subject(v), left);
    }
    return OK;
}
