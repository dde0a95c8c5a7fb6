#include "deploy/program/verbs/users/session.h"

#include "deploy/program/ctl/ctl_out.h"
#include "proto/base/clock.h"

static void session_print(struct verb *v, const Pb__SessionRow *row)
{
    uint64_t since_s = (clock_wall_ms(clock_system()) - row->age_ms) / 1000;
    CTL_ROW(v, {CTL_TEXT("user", row->user)}, {CTL_TEXT("protocol", row->protocol)},
            {CTL_TEXT("address", row->address)}, {CTL_TEXT("tls", row->tls), .before = "\ttls="},
            {CTL_TIME("since", since_s), .before = "\tsince="},
            {CTL_TEXT("frontend", row->frontend), .before = "\tfrontend="});
}

enum err verb_session_rows(struct verb *v, struct shard_id shard, struct account_id account, bool *io_partial)
{
    Pb__ReadSessionList req = PB__READ_SESSION_LIST__INIT;
    req.account = account.v;
    for (bool more = true; more;) {
        ProtobufCMessage *reply = NULL;
        TRY(verb_call(v, shard, account, METHOD_SESSION_LIST, &req.base, &reply));
        const Pb__ReadSessionListResult *r = (const Pb__ReadSessionListResult *)(const void *)reply;
        for (size_t i = 0; i < r->n_sessions; i++) {
            session_print(v, r->sessions[i]);
        }
        more = r->more;
        req.frontend = r->frontend;
        req.page = r->page;
        *io_partial = *io_partial || r->partial;
        arena_reset(&v->arena);
    }
    return OK;
}

int verb_session_partial(const char *what)
{
    return old_fail_why(what, slice_str("there are more sessions than a node keeps in mind, which is 64 MiB of them"),
                        ERR_LIMIT);
}
