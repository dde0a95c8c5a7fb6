/* Has all nodes keep their logs while a backup runs (ReadBackupHold). A thread renews the hold, so it ends within a
 * minute after ctl is killed. */
#pragma once

#include "deploy/admin/verbs/verb.h"

struct ctl_hold;

/* Returns when the nodes have answered, or have had their time. It is no error if they refuse. The hold shares the
 * client of v, which outlives it. */
MUST_CHECK enum err ctl_hold_open(const struct verb *v, struct ctl_hold **out);
/* Ends the hold. *h may be NULL. */
void ctl_hold_close(struct ctl_hold **h);
/* False: some node runs a program that knows no hold. */
bool ctl_hold_is_known(const struct ctl_hold *h);
/* Why a log may have been trimmed all the same, and what to do. In the arena. */
const char *ctl_hold_explain(const struct ctl_hold *h, struct arena *arena);
