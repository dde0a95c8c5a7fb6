#include "frontend/filter/filter_kind.h"

enum err rspamd_judge(const struct filter_call *call, struct filter_outcome *out, struct buf *why)
{
    (void)call;
    (void)out;
    (void)why;
    return ERR_UNSUPPORTED;
}
