/* Words that suit the reader of a message. */
#pragma once

#include "deploy/admin/verbs/context/context.h"

#define VERB_SIZE_TEXT_BYTES 16
#define VERB_WORDING_BYTES 2048

/* "512 B", "1.5 GiB". Returns `out`. */
const char *verb_size_text(uint64_t bytes, char out[VERB_SIZE_TEXT_BYTES]);

/* Messages name parameters as ctl does. For a caller of FORM_DATA this puts `quota_unit` in place of --quota-unit, and
 * cuts what does not fit. Returns `out`, or the text itself. Any thread may call it. */
const char *verb_wording(const struct verb *v, const char *text, char out[VERB_WORDING_BYTES]);
/* The same outside a run, for the help of a verb. */
const char *verb_wording_for_api(const struct verb_def *def, const char *text, char out[VERB_WORDING_BYTES]);
