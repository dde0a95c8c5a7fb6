/* Names the mail of a source that the import has not taken, by a count of its own (count/). */
#pragma once

#include "deploy/admin/migration/job/job.h"

// clang-format off
#define LEFT_BEHIND_PARAM \
    {"leave_behind", PARAM_TEXT, PARAM_OPTION, \
     "Patterns for the directories, files or folders whose mail may stay on the old server without being imported.", \
     .label = "PATTERN,...", .otherwise = ""}
// clang-format on
#define LEFT_BEHIND_USAGE " [--leave-behind PATTERN,...]"

/* For all, the job's source is open, and all findings are the job's. */

/* While users work at the source: the places from which no folder comes. Those that the job's `seen` has from
 * the switch are notes. It may close the source. */
void left_behind_find(struct account_job *j);
/* Under a hold: these, and, unless the job has a problem already, the folders of which the copy has fewer messages. */
void left_behind_count(struct account_job *j);
/* The same, if it finds no problem. Otherwise it tells nothing, since another import may take that mail. */
bool left_behind_is_none(struct account_job *j);
