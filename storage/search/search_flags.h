/* Limits a search for unseen or deleted messages to those that the mailbox's summary names. */
#pragma once

#include "storage/mailbox/row.h"
#include "storage/search/search.h"

/* Between search_compile of `key` and search_run from from_uid. It takes in about as many runs of UIDs as a result can
 * have. out_rest: when the run is complete, the search has to continue there; 0: it has not. */
MUST_CHECK enum err search_narrow_by_flags(struct search *s, const Pb__SearchKey *key, const struct mailbox_row *row,
                                           uint32_t from_uid, uint32_t *out_rest);
