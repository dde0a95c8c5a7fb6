#include "deploy/admin/verbs/domains/report.h"

/* verb_call puts replies into the verb's arena, so the reader's takes its place for the call. */
static enum err call_directory(void *user, enum method method, const ProtobufCMessage *request, struct arena *arena,
                               ProtobufCMessage **out_reply)
{
    struct verb *v = user;
    struct arena own = v->arena;
    v->arena = *arena;
    enum err e = verb_call(v, (struct shard_id){0}, (struct account_id){0}, method, request, out_reply);
    *arena = v->arena;
    v->arena = own;
    return e;
}

struct report_source verb_report_source(struct verb *v)
{
    return (struct report_source){.call = call_directory, .user = v};
}
