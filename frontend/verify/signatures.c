#include "frontend/verify/signatures.h"

enum err signatures_begin(struct asker *dns, struct slice header, struct arena *arena, struct signatures **out)
{
    (void)dns;
    (void)header;
    *out = (struct signatures *)arena;
    return OK;
}

void signatures_write(struct signatures *s, struct slice body)
{
    (void)s;
    (void)body;
}

void signatures_finish(struct signatures *s, struct asker *dns, int64_t now_s, struct verdicts *v)
{
    (void)s;
    (void)dns;
    (void)now_s;
    v->dkim.n = 0;
    v->arc = (struct arc_result){.sealer = "", .why = "", .sealable = true};
}
