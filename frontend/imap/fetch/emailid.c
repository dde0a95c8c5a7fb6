#include "frontend/imap/content/imap_fetch_item.h"
#include "frontend/imap_syntax/imap_objectid.h"

static void emailid_format(struct imap_fetch_run *run, const struct imap_fetch_arg *arg, const struct imap_row *row)
{
    (void)arg;
    imap_out_str(run->out, "EMAILID ");
    imap_out_objectid(run->out, 'M', slice_make(row->values[FETCH_OBJECTID], 16));
}

IMAP_FETCH_ITEM(emailid) = {
    .name = "EMAILID",
    .columns = FETCH_COL_OBJECTID,
    .format = emailid_format,
};
