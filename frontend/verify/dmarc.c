#include "frontend/verify/dmarc.h"

void dmarc_begin(struct asker *dns, struct slice header, bool whole, struct arena *arena, struct dmarc_result *out)
{
    (void)dns;
    (void)header;
    (void)whole;
    (void)arena;
    *out = (struct dmarc_result){.domain = "", .why = "", .record = {.domain = "", .rua = ""}};
}

void dmarc_finish(struct asker *dns, struct arena *arena, struct verdicts *v)
{
    (void)dns;
    (void)arena;
    (void)v;
}
