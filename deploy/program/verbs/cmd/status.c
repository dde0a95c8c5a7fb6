#include <inttypes.h>
#include <stdio.h>

#include "deploy/program/ctl/ctl_out.h"

struct totals {
    uint64_t accounts;
    uint64_t messages;
    size_t leads;
};

static struct totals totals_of(const Pb__ReadStatusResult *r)
{
    struct totals t = {.leads = 0};
    for (size_t i = 0; i < r->n_shards; i++) {
        t.accounts += r->shards[i]->accounts;
        t.messages += r->shards[i]->messages;
        t.leads += r->shards[i]->leads != 0;
    }
    return t;
}

static void status_lines(const Pb__ReadStatusResult *r, const struct totals *t)
{
    printf("version   %s\nnode      %" PRIu64 "\nuptime    %" PRIu64 " s\nshards    %zu, leads %zu\n", r->version,
           r->node, r->uptime_ms / 1000, r->n_shards, t->leads);
    printf("accounts  %" PRIu64 "\nmessages  %" PRIu64 "\n", t->accounts, t->messages);
    printf("store     %" PRIu64 " MiB used of %" PRIu64 " MiB, file %" PRIu64 " MiB%s\n", r->used_bytes >> 20,
           r->map_bytes >> 20, r->file_bytes >> 20, r->read_only ? ", FULL: mail is refused" : "");
}

static void status_print(struct verb *v, const Pb__ReadStatusResult *r)
{
    struct totals t = totals_of(r);
    if (ctl_out_form(v) == CTL_LINES) {
        status_lines(r, &t);
        return;
    }
    uint64_t s = r->uptime_ms / 1000;
    char uptime[48];
    snprintf(uptime, sizeof(uptime), "%" PRIu64 " d %" PRIu64 " h %" PRIu64 " min", s / 86400, s / 3600 % 24,
             s / 60 % 60);
    ctl_out_object(v);
    CTL_FIELDS(v, {CTL_TEXT("version", r->version)}, {CTL_NUMBER("node", r->node)},
               {CTL_NUMBER("uptime_seconds", s), .title = "uptime", .shown = uptime},
               {CTL_NUMBER("shards", r->n_shards)}, {CTL_NUMBER("leads", t.leads)},
               {CTL_NUMBER("accounts", t.accounts)}, {CTL_NUMBER("messages", t.messages)},
               {CTL_BYTES("used_bytes", r->used_bytes), .title = "store used"},
               {CTL_BYTES("map_bytes", r->map_bytes), .title = "store limit"},
               {CTL_BYTES("file_bytes", r->file_bytes), .title = "store file"}, {CTL_BOOL("full", r->read_only)});
    ctl_out_end(v);
}

static int status_run(struct verb *v, int argc, char **argv)
{
    (void)argv;
    Pb__ReadStatus req = PB__READ_STATUS__INIT;
    ProtobufCMessage *reply = NULL;
    const Pb__ReadMapResult *map;
    if (argc != 0) {
        return CTL_USAGE;
    }
    enum err e = verb_call(v, (struct shard_id){0}, (struct account_id){0}, METHOD_STATUS, &req.base, &reply);
    if (e != OK) {
        return old_fail("status", "", e);
    }
    status_print(v, (const Pb__ReadStatusResult *)(const void *)reply);
    e = verb_map(v, &map);
    if (e != OK) {
        return old_fail("status", "", e);
    }
    for (size_t i = 0; i < map->n_leaders; i++) {
        if (map->leaders[i] == 0) {
            return 1;
        }
    }
    return 0;
}

VERB(status) = {
    .name = "status",
    .old_args = "[--json]",
    .help = "show what the node holds (exit status 1 if it knows of no leader for some shard)",
    .old_run = status_run,
};
