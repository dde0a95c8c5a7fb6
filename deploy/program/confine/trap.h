/* The handler of SIGSYS, which SECCOMP_RET_TRAP raises on the thread that made the call. The kernel ends the process if
 * that thread blocks the signal, so no thread may.
 *
 * A refused call fails with ENOSYS, on which libraries try an older call. Each call is logged once. */
#pragma once

#include "deploy/program/confine/filter.h"

/* Installs the handler, and adds the rules by which it opens resolv.conf and the like for libraries. Call it before
 * threads run, and before other rules are added. */
void trap_prepare(struct filter *f);
