/* Restricts the process to a list of paths (landlock(7)). */
#pragma once

#include "deploy/program/confine/paths.h"

/* The first version that lets a file move to another folder. */
#define LANDLOCK_ABI_RENAME 2

/* Creates the role's own folders, because a rule needs an existing folder. Call this first. */
void landlock_prepare(const struct paths *p);
/* It restricts the calling thread and those that it starts later, so there must be no other yet. It needs no_new_privs.
 * Returns 0 or an errno; EOPNOTSUPP also means that the kernel's version is below abi_min. */
int landlock_enter(const struct paths *p, long abi_min);
