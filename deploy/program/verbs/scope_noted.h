/* The domains on which a customer's run relies. Its writes name them (storage/apply/scope_check.h). For a caller
 * without a scope nothing is noted or packed. */
#ifndef DEPLOY_PROGRAM_VERBS_SCOPE_NOTED_H
#define DEPLOY_PROGRAM_VERBS_SCOPE_NOTED_H

#include "deploy/program/verbs/context.h"
#include "frontend/backend/backend.h"
#include "proto/schema/tenant.pb-c.h"

/* Notes that the domain of this name was found to be the caller's. */
MUST_CHECK enum err verb_scope_note(struct verb *v, const char *name);
/* It lasts as long as the arena, and until the next note. */
MUST_CHECK enum err verb_scope_check(const struct verb *v, bool with_domains, struct arena *a, Pb__ScopeCheck *out);
/* Appends what stands in front of a write. */
MUST_CHECK enum err verb_scope_pack(const struct verb *v, const struct backend_request *req, struct buf *out);

#endif /* DEPLOY_PROGRAM_VERBS_SCOPE_NOTED_H */
