#include "frontend/verify/spf.h"

void spf_prefetch(struct asker *dns, const struct spf_query *q)
{
    (void)dns;
    (void)q;
}

void spf_check(struct asker *dns, const struct spf_query *q, struct arena *arena, struct spf_result *out)
{
    (void)dns;
    (void)q;
    (void)arena;
    *out = (struct spf_result){.domain = "", .why = ""};
}
