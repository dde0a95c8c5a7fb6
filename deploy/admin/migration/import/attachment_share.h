/* For a dry run: which share of the bytes that it would copy are attachments (proto/message/attachments.h).
 *
 * It reads one message in each *stride* of bytes, so a message's chance grows with its size. The stride grows with the
 * bytes so far: a run reads some dozens of messages for one account, and some hundreds for a million. */
#pragma once

#include "deploy/admin/migration/job/job.h"

/* Counts these messages of the folder that was listed last. One that cannot be read is no sample, and no problem. */
void attachment_share_take(struct account_job *j, const struct reader_folder *folder,
                           const struct reader_message *const *messages, size_t n);
/* After all jobs. False: nothing would be copied, or no sample could be read. */
bool attachment_share_percent(const struct run *r, uint64_t *out);
