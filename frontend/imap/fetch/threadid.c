#include "frontend/imap/content/imap_fetch_item.h"
#include "frontend/imap_syntax/imap_objectid.h"

static void threadid_format(struct imap_fetch_run *run, const struct imap_fetch_arg *arg, const struct imap_row *row)
{
    (void)arg;
    imap_out_str(run->out, "THREADID ");
    imap_out_objectid(run->out, 'T', slice_make(row->values[FETCH_OBJECTID] + 16, 16));
}

IMAP_FETCH_ITEM(threadid) = {
    .name = "THREADID",
    .columns = FETCH_COL_OBJECTID,
    .format = threadid_format,
};
