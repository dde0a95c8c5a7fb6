#include "deploy/admin/verbs/domains/report.h"

/* verb_call puts replies into the verb's arena, so the reader's takes its place for the call. */
static enum err call_directory(void *user, enum method method, const ProtobufCMessage *request, struct arena *arena,
                               ProtobufCMessage **out_reply)
{
    const struct verb_exchange x = {.method = method, .message = request, .out_reply = out_reply, .arena = arena};
    return verb_exchange(user, &x);
}

struct report_source verb_report_source(struct verb *v)
{
    return (struct report_source){.call = call_directory, .user = v};
}
