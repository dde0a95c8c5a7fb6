/* The operator's verbs (README.md). A verb includes this header; a caller runs verbs by it. */
#pragma once

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/calls/call.h"
#include "deploy/admin/verbs/context/note.h"
#include "deploy/admin/verbs/context/page.h"
#include "deploy/admin/verbs/context/param.h"
#include "deploy/admin/verbs/context/resource.h"
#include "deploy/admin/verbs/context/result.h"
#include "deploy/admin/verbs/context/text.h"

/* Prepares the context for one run. The caller outlives it, and so does the name. Close it also if this fails. */
MUST_CHECK enum err verb_open(struct verb *v, const struct verb_caller *caller, const char *name);
/* Frees the client, the TLS, the audit and the arena. */
void verb_close(struct verb *v);

/* Checks the caller's rights and the arguments, runs the verb, and reports its error if the verb has not. Blocks. Verbs
 * share nothing, so each thread may run one. */
enum verb_outcome verb_run(struct verb *v, const struct verb_def *def, const struct verb_arg *args, size_t n_args);
