#include "frontend/report/dmarc_tally.h"

void dmarc_tally_add(struct dmarc_tally *t, const struct dmarc_event *event)
{
    (void)t;
    (void)event;
}
