#include "frontend/imap/content/imap_full_record.h"
#include "frontend/imap/content/imap_structure.h"

static void bodystructure_format(struct imap_fetch_run *run, const struct imap_fetch_arg *arg,
                                 const struct imap_row *row)
{
    (void)arg;
    imap_out_str(run->out, "BODYSTRUCTURE ");
    if (row->bodystructure.n > 0) {
        imap_structure_write(run->out, row->bodystructure);
    } else {
        imap_full_record_format(run, row->uid, offsetof(struct msg_record, bodystructure));
    }
}

IMAP_FETCH_ITEM(bodystructure) = {
    .name = "BODYSTRUCTURE",
    .columns = FETCH_COL_BODYSTRUCTURE | FETCH_COL_WHOLE,
    .format = bodystructure_format,
};
