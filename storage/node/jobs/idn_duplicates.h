/* Internationalised domains that somebody has made in both spellings (storage/directory/directory.h). Mail goes on to
 * each, and each start names them, since the users of one are not found under the other's name. */
#pragma once

#include "storage/node/local/node_common.h"

/* At the start, once the replicas are open. */
void idn_duplicates_log(const struct node_common *n);
