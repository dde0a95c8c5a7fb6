/* The delimiters of addresses' details, as the cluster has them (proto/message/detail.h). */
#pragma once

#include "deploy/admin/verbs/calls/call.h"
#include "proto/message/detail.h"

/* One call to the directory. The key smtp.recipient_delimiter of the frontends sets them. */
MUST_CHECK enum err verb_delimiters(struct verb *v, struct detail_delimiters *out);
/* The characters as they are stored, in the arena. NULL: no frontend has stored any. */
MUST_CHECK enum err verb_delimiters_stored(struct verb *v, const char **out);
