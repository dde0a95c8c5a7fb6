/* A guest's names for other users' folders. Here they are PREFIX/ADDRESS/FOLDER; a source has a prefix of its own, and
 * may name the owner by the local part or a login name. A name gives no access, so a wrong guess does no harm. */
#pragma once

#include "deploy/admin/migration/job/job.h"

/* imap.shared_prefix as the verb's caller knows it, in the arena. NULL without memory. */
const char *shared_names_prefix(struct verb *v, struct arena *arena);
/* Translates the subscriptions of `at_source`, which then need sorting. One whose owner is not found keeps its name,
 * and is reported through the options. */
MUST_CHECK enum err shared_names_translate(struct account_job *j, const struct reader_options *options);
