/* The folders that a source's --skip-folders names, such as Exchange's calendar, and those below them. */
#pragma once

#include "deploy/admin/migration/job/job.h"

/* Takes them and their subscriptions out of what the job's source has listed. A note names each that is not empty. */
void skipped_folders_drop(struct account_job *j, const struct reader_options *options);
