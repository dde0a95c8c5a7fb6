/* Whose an audit line is (audit.h), and who sees it. */
#pragma once

#include "deploy/admin/verbs/calls/audit_words.h"

/* Whether the lines of the running verb are about how the cluster is run, which customers do not see. */
bool verb_audit_is_internal(const struct verb *v);

/* The owner that a line has by its subject, or else by the caller's scope. */
struct verb_audit_owner verb_audit_owner_of(const struct verb *v, const char *subject);
/* Asks the directory who that is now. The scope lies in `arena`. */
MUST_CHECK enum err verb_audit_scope_find(struct verb *v, struct verb_audit_owner owner, struct arena *arena,
                                          Pb__AuditScope **out);
