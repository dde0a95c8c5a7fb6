#include "deploy/admin/verbs/domains/report.h"

/* verb_call puts replies into the verb's arena, so the reader's takes its place for the call. */
static enum err call_directory(void *user, struct method_call call, struct arena *arena)
{
    const struct verb_exchange x = {.call = call, .arena = arena};
    return verb_exchange(user, &x);
}

struct report_source verb_report_source(struct verb *v)
{
    return (struct report_source){.call = call_directory, .user = v};
}
