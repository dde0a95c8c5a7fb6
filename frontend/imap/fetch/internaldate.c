#include "frontend/imap/content/imap_fetch_item.h"
#include "frontend/imap_syntax/imap_date.h"

static void internaldate_format(struct imap_fetch_run *run, const struct imap_fetch_arg *arg,
                                const struct imap_row *row)
{
    (void)arg;
    imap_out_str(run->out, "INTERNALDATE ");
    imap_out_date_time(run->out, (int64_t)get_le64(row->values[FETCH_INTERNAL]));
}

IMAP_FETCH_ITEM(internaldate) = {
    .name = "INTERNALDATE",
    .columns = FETCH_COL_INTERNAL,
    .format = internaldate_format,
};
