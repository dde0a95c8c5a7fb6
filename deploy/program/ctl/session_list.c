#include <stdio.h>

#include "deploy/program/ctl_list.h"
#include "deploy/program/ctl_nodes.h"
#include "deploy/program/ctl_out.h"
#include "deploy/program/ctl_time.h"
#include "proto/base/clock.h"

struct listing {
    struct ctl *ctl;
    bool json;
    size_t n;
    bool partial;
};

static void session_list_print(struct listing *l, const Pb__SessionRow *row)
{
    char since[32];
    int64_t since_s = (int64_t)((clock_wall_ms(clock_system()) - row->age_ms) / 1000);
    ctl_json_next(l->json, l->n++);
    if (l->json) {
        printf("{\"since\":%lld", (long long)since_s);
        ctl_json_field("user", row->user);
        ctl_json_field("protocol", row->protocol);
        ctl_json_field("address", row->address);
        ctl_json_field("tls", row->tls);
        ctl_json_field("frontend", row->frontend);
        putchar('}');
        return;
    }
    ctl_time_format(since_s, since);
    ctl_text(row->user);
    printf("\t%s\t%s\ttls=%s\tsince=%s\tfrontend=%s\n", row->protocol, row->address, row->tls, since, row->frontend);
}

/* account 0: all of the shard. */
static enum err shard_list(struct listing *l, struct shard_id shard, struct account_id account)
{
    Pb__ReadSessionList req = PB__READ_SESSION_LIST__INIT;
    req.account = account.v;
    for (bool more = true; more;) {
        ProtobufCMessage *reply = NULL;
        TRY(ctl_call(l->ctl, shard, account, METHOD_SESSION_LIST, &req.base, &reply));
        const Pb__ReadSessionListResult *r = (const Pb__ReadSessionListResult *)(const void *)reply;
        for (size_t i = 0; i < r->n_sessions; i++) {
            session_list_print(l, r->sessions[i]);
        }
        more = r->more;
        req.frontend = r->frontend;
        req.page = r->page;
        l->partial = l->partial || r->partial;
        arena_reset(&l->ctl->arena);
    }
    return OK;
}

static enum err all_list(struct listing *l)
{
    uint32_t shards;
    TRY(ctl_shards(l->ctl, &shards));
    for (struct shard_id shard = {1}; shard.v <= shards; shard.v++) {
        TRY(shard_list(l, shard, (struct account_id){0}));
    }
    return OK;
}

static enum err user_list(struct listing *l, const char *name)
{
    struct shard_id shard;
    struct account_id account;
    TRY(ctl_account(l->ctl, name, &shard, &account));
    return shard_list(l, shard, account);
}

static int session_list_run(struct ctl *c, int argc, char **argv)
{
    struct listing l = {.ctl = c, .json = ctl_out_form(c) == CTL_JSON};
    const char *user = "";
    enum err e;
    if (argc > 1) {
        return CTL_USAGE;
    }
    if (argc == 1) {
        user = argv[0];
        e = user_list(&l, user);
    } else {
        e = all_list(&l);
    }
    ctl_json_end(l.json, l.n);
    if (l.partial) {
        fputs("pillarbox ctl: session list: there are more sessions than a node keeps in mind\n", stderr);
    }
    if (e != OK) {
        return ctl_level_fail("session list", user, e);
    }
    return 0;
}

CTL_CMD(session_list) = {
    .name = "session list",
    .args = "[ADDRESS] [--json]",
    .help = "show who is logged in on all frontends: protocol, client, TLS, since when, which frontend",
    .run = session_list_run,
};
