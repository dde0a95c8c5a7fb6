#include "deploy/program/ctl/ctl_report.h"

/* ctl_call puts replies into ctl's own arena, so the reader's takes its place for the call. */
static enum err call_directory(void *user, enum method method, const ProtobufCMessage *request, struct arena *arena,
                               ProtobufCMessage **out_reply)
{
    struct ctl *c = user;
    struct arena own = c->arena;
    c->arena = *arena;
    enum err e = ctl_call(c, (struct shard_id){0}, (struct account_id){0}, method, request, out_reply);
    *arena = c->arena;
    c->arena = own;
    return e;
}

struct report_source ctl_report_source(struct ctl *c)
{
    return (struct report_source){.call = call_directory, .user = c};
}
