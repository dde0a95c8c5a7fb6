#include "frontend/imap/content/imap_full_record.h"

static void envelope_format(struct imap_fetch_run *run, const struct imap_fetch_arg *arg, const struct imap_row *row)
{
    (void)arg;
    imap_out_str(run->out, "ENVELOPE ");
    if (row->envelope.n > 0) {
        imap_out_slice(run->out, row->envelope);
    } else {
        imap_full_record_format(run, row->uid, offsetof(struct msg_record, envelope));
    }
}

IMAP_FETCH_ITEM(envelope) = {
    .name = "ENVELOPE",
    .columns = FETCH_COL_ENVELOPE | FETCH_COL_WHOLE,
    .format = envelope_format,
};
